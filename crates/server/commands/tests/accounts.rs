//! Clients that share an account, and decisions that overtake proposals, in a cluster of real processes.

use super::edition::develop_with;
use super::governance::json;
use super::history::{decide, flowed};

#[test]
fn two_clients_of_an_account_are_planned_once_and_share_their_budgets() {
    let (site, _) = develop_with("--clients 3", |_| ());
    decide(&site, "client grant client --add --account shop");
    decide(&site, "client budget client --history-budget 64MiB");
    let refused = site.ends_with(
        64,
        "client grant client-2 --add --account shop --live-budget 1GiB --history-budget 1GiB --dir alice",
    );
    assert!(flowed(&refused).contains("client has this account, with other budgets"), "{refused}");
    let joined = flowed(&decide(&site, "client grant client-2 --add --account shop"));
    assert!(joined.contains("It shares these budgets with client.") && !joined.contains("more of disk"), "{joined}");
    assert!(flowed(&decide(&site, "client budget client-2 --live-budget 8MiB")).contains("the account shop has that"));

    site.run("kv --dir client put hat blue");
    site.run("kv --dir client-2 put hat green");
    let status = json(&site, "status --json --dir alice");
    let budgets = status["budgets"].as_array().unwrap();
    let shared: Vec<_> = budgets.iter().filter(|client| client["account"] == "shop").collect();
    assert_eq!((shared.len(), &shared[0]["live"]["bytes"]), (2, &(8 << 20).into()));
    assert_eq!(shared[0]["history"]["used_bytes"], shared[1]["history"]["used_bytes"]);
    assert_eq!(site.run("status --dir alice").matches("account shop").count(), 1);
    let accounts = flowed(&site.run("audit status --dir alice"));
    assert!(accounts.contains("shop (shared account)") && accounts.contains("The account shop pays for"), "{accounts}");
    assert!(flowed(&site.run("audit log --key hat --dir alice")).contains("client-2 put 5 bytes"));
    assert!(site.ends_with(1, "undo --to 1 --client shop --dir alice").contains("there is no client shop"));

    decide(&site, "client grant client-2 --remove --account shop");
    assert!(json(&site, "client list --json --dir client-2")[0]["account"].is_null());
    assert!(site.ends_with(64, "client grant bob --add --account shop --dir alice").contains("an operator's client"));
}

#[test]
fn a_revoked_client_of_an_account_is_not_mistaken_for_its_namesake() {
    let (site, _) = develop_with("--clients 2", |_| ());
    decide(&site, "client grant client-2 --add --account shop");
    site.run("kv --dir client-2 put hat stolen");
    decide(&site, "client revoke client-2");
    site.run("client init --name client-2 --descriptor client/descriptor.toml --dir again");
    decide(&site, "client add again/client-2.card --write hat --account shop");
    let refused = site.ends_with(64, "undo --to 2 --client client-2 --dir alice");
    assert!(refused.contains("several clients are or were called client-2"), "{refused}");
}

#[test]
fn a_shared_account_is_not_restored_into_an_edition_without_accounts() {
    let (site, _) = develop_with("", |_| ());
    decide(&site, "client grant client --add --account shop");
    site.run("client init --name shop --descriptor client/descriptor.toml --dir shop");
    decide(&site, "client add shop/shop.card --write shop/ --account shop");
    site.run("snapshot save backup --dir client");
    site.run("snapshot restore backup --descriptor client --keep shop --out first");
    let refused = site.command("genesis dev --from first --edition 2027 --dir new").output().unwrap();
    assert!(flowed(&String::from_utf8_lossy(&refused.stderr)).contains("needs the edition 2028"), "{refused:?}");
}

#[test]
fn a_new_password_of_root_ends_an_earlier_proposal_for_another() {
    let (site, _) = develop_with("", |_| ());
    site.run("auth reset-root --dir carol");
    site.run("auth reset-root --dir alice");
    assert!(flowed(&site.agree("vote 2 --dir bob")).contains("Proposal 1 has ended"));
    assert!(site.ends_with(1, "vote 1 --dir dave").contains("not open"));
}
