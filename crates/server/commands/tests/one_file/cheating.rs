//! Dave can write the file and the folder beside it, and has one operator's keys.

use super::{flowed, with_shop};
use std::fs;
use std::os::unix::fs::symlink;
use std::time::SystemTime;

#[test]
fn an_edit_after_the_review_gets_no_vote() {
    let site = with_shop("");
    site.edit("['shop/']", "['shop/', 'stock/']");
    let reviewed = site.digest();
    site.apply("alice", &reviewed);
    site.edit("'stock/'", "''");
    let edited = site.digest();
    site.apply("dave", &edited);
    // Neither does it help to put the record of the other plan in the place of the reviewed one.
    let record = |digest: &str| site.path(&format!("cluster.signed/plan-{}.toml", &digest[..16]));
    fs::copy(record(&edited), record(&reviewed)).unwrap();
    assert!(site.apply_ends_with(1, "bob", &reviewed).contains("another plan than --expect names"));
    assert!(site.ends_with(64, "apply cluster.toml --dir bob").contains("nothing was signed"));
    site.ends_with(1, "kv --dir shop put hat stolen");
}

#[test]
fn an_old_commit_takes_back_no_decision() {
    let site = with_shop("");
    let narrow = site.file();
    site.edit("['shop/']", "['']");
    let wide = site.file();
    let widening = site.decide_file();
    site.apply("carol", &widening);
    site.write_file(&narrow);
    site.decide_file();

    // The cluster is again in the state from which the old plan has started.
    site.write_file(&wide);
    site.apply("dave", &widening);
    for name in ["alice", "bob", "carol"] {
        assert!(site.apply_ends_with(1, name, &widening).contains("you have applied this plan before"));
    }
    site.ends_with(1, "kv --dir shop put hat stolen");
    site.apply("alice --again", &widening);
    site.run("kv --dir shop put hat green");

    site.write_file(&wide[..wide.find("[clients.shop]").unwrap()]);
    let plan = flowed(&site.ends_with(5, "plan cluster.toml --dir alice"));
    assert!(plan.starts_with("These clients ARE REVOKED, because the file does not have them."), "{plan}");
    site.decide_file();
    site.write_file(&wide);
    assert!(site.apply_ends_with(78, "alice", &widening).contains("this key was revoked"));
}

#[test]
fn a_vote_for_an_earlier_file_is_taken_back_and_a_suspension_stays() {
    let site = with_shop("");
    let before = site.file();
    site.add_client("spy", "read = ['']");
    let digest = site.digest();
    site.apply("alice", &digest);
    site.write_file(&before);
    assert!(site.run("apply cluster.toml --dir alice").contains("--withdraw"));

    site.run("client suspend shop --dir dave");
    site.edit("['shop/']", "['shop/', 'stock/']");
    site.decide_file();
    assert!(site.has_no_proposals());
    assert!(site.run("plan cluster.toml --dir alice").contains("dave has suspended shop"));

    site.run("init --name erin --address 127.0.0.1:9 --dir erin");
    let file = site.file();
    let dave = &file[file.find("[operators.dave]").unwrap()..file.find("[clients.").unwrap()];
    site.edit(dave, "[operators.erin]\ncard = 'erin/erin.card'\n");
    assert!(site.ends_with(78, "plan cluster.toml --dir alice").contains("the suspension would end"));
}

#[test]
fn forged_approvals_and_changes_are_passed_over() {
    let site = with_shop("");
    site.edit("quota = \"2GiB\"", "quota = '4GiB'");
    let digest = site.digest();
    site.apply("dave", &digest);
    let entries = |path| fs::read_dir(path).unwrap().map(|entry| entry.unwrap().path());
    let datings = entries(site.path("cluster.signed")).find(|path| path.is_dir()).unwrap();
    let folder = entries(datings.clone()).next().unwrap();

    // Dave puts another change in the place of the planned one, and copies his approval under the others' names.
    site.run("change propose --quota 8GiB --dir dave --out other.toml");
    fs::copy(site.path("other.toml"), folder.join("change.toml")).unwrap();
    assert!(site.apply_ends_with(78, "alice/operator", &digest).contains("is missing or has expired"));
    site.apply("alice", &digest);
    let second = entries(datings.clone()).find(|path| *path != folder).unwrap();
    for name in ["bob", "carol", "dave"] {
        fs::copy(second.join("alice.approval"), second.join(format!("{name}.approval"))).unwrap();
    }
    assert!(site.apply("alice", &digest).contains("approvals of 2 of these operators: bob, carol, dave."));

    fs::rename(&datings, site.path("elsewhere")).unwrap();
    symlink(site.path("elsewhere"), &datings).unwrap();
    assert!(site.apply_ends_with(78, "bob", &digest).contains("symbolic link"));
    fs::remove_file(&datings).unwrap();
    fs::rename(site.path("elsewhere"), &datings).unwrap();

    // Dave withholds his approval, which the others do not need.
    site.apply("bob", &digest);
    assert!(site.apply("carol", &digest).contains("The cluster is as its file says"));
    site.export();
    assert!(site.file().contains("quota = \"4GiB\""));
}

#[test]
fn a_step_that_is_cut_out_of_the_file_does_not_pass_for_done() {
    let site = with_shop("");
    let before = site.file();
    site.edit("['shop/']", "['shop/hats/']");
    site.add_client("new", "read = ['']");
    let whole = site.file();
    let digest = site.digest();
    site.apply("alice", &digest);
    site.edit("['shop/hats/']", "['shop/']");
    assert!(site.apply_ends_with(1, "bob", &digest).contains("another plan than --expect names"));
    site.write_file(&before);
    assert!(site.apply_ends_with(1, "bob", &digest).contains("the file is not that of the plan"));

    // Neither run has used the digest up, and the rest of a plan keeps that digest.
    site.write_file(&whole);
    site.agree("vote 2 --dir bob");
    assert_eq!(site.digest(), digest);
    assert!(site.apply("bob", &digest).contains("The cluster is as its file says"));
}

#[test]
fn a_vote_for_a_revocation_is_named_after_the_file_is_corrected() {
    let site = with_shop("");
    let before = site.file();
    site.write_file(&before[..before.find("[clients.shop]").unwrap()]);
    site.apply("alice", &site.digest());
    site.write_file(&before);
    assert!(site.run("apply cluster.toml --dir alice").contains("--withdraw"));
}

#[test]
fn a_change_that_was_given_up_is_not_approved_again_by_a_timer() {
    let site = with_shop("");
    site.edit("quota = \"2GiB\"", "quota = '4GiB'");
    let digest = site.digest();
    site.apply("alice", &digest);
    let note = fs::File::open(site.path(&format!("alice/client/applied/{digest}"))).unwrap();
    note.set_modified(SystemTime::UNIX_EPOCH).unwrap();
    assert!(site.apply_ends_with(1, "alice", &digest).contains("its change has expired"));
    site.apply("alice --again", &digest);
}

#[test]
fn a_newcomer_notices_that_its_card_was_exchanged() {
    let site = with_shop("");
    site.run("init --name erin --address 127.0.0.1:9 --dir erin");
    site.run("init --name erin --address 127.0.0.1:9 --dir false");
    let file = site.file();
    let dave = &file[file.find("[operators.dave]").unwrap()..file.find("[clients.").unwrap()];
    site.edit(dave, "[operators.erin]\ncard = 'false/erin.card'\n");
    let digest = site.digest();
    site.apply("dave", &digest);
    assert!(site.apply_ends_with(78, "erin", &digest).contains("exchanged your card"));
}
