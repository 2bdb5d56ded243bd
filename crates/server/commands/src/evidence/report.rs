//! Verified evidence as text and as JSON. `newest` is the cluster in the newest epoch that the command knows.

use super::gather::Gathered;
use crate::ceremony::text::{fingerprint, shown, spelled};
use crate::output;
use crate::trust::replica_with_operator;
use serde_json::{Value, json};
use synod_kernel::descriptor::Cluster;
use synod_replica::evidence::{Row, Verified};

/// Characters in the column of one statement: half a digest. With the marks and the fields, a line has 80.
const COLUMN: usize = 32;

/// The table of all evidence, and what may be missing from it.
pub(super) fn list(gathered: &Gathered, newest: &Cluster) -> String {
    let mut rows = vec![["ID", "REPLICA", "KIND", "KEY IS NOW", "HELD BY"].map(str::to_owned)];
    rows.extend(gathered.found.iter().map(|(id, held)| {
        let verified = &held.verified;
        let now = verified.position_in(newest).map_or("no member".to_owned(), |position| format!("replica {position}"));
        let holders = held.holders.iter().map(u16::to_string).collect::<Vec<_>>().join(", ");
        let holders = if gathered.asked.is_some() { holders } else { "this folder".to_owned() };
        let culprit = replica_with_operator(verified.cluster(), id.position);
        [id.to_string(), culprit, verified.contradiction().kind.to_owned(), now, holders]
    }));
    let answering = gathered.asked.map(|asked| (asked - gathered.problems.len(), asked));
    let mut text = match answering {
        _ if !gathered.found.is_empty() => table(&rows),
        Some((0, _)) => "No replica can tell what evidence it holds.\n".to_owned(),
        Some((answering, asked)) => format!("No evidence was found; {answering} of {asked} replicas have answered.\n"),
        None => "This folder holds no evidence that verifies.\n".to_owned(),
    };
    if !gathered.problems.is_empty() {
        text += "\nEvidence may be missing:\n";
        text.extend(gathered.problems.iter().map(|problem| fitted(&format!("  {}\n", shown(&problem.sentence())))));
    }
    text
}

/// The list of all gathered evidence, as JSON.
pub(super) fn list_json(gathered: &Gathered, newest: &Cluster) -> Value {
    let evidence = gathered.found.values().map(|held| {
        let mut entry = json(&held.verified, newest);
        entry["held_by"] = held.holders.clone().into();
        entry
    });
    let problems = gathered.problems.iter().map(|problem| json!({ "replica": problem.replica, "why": problem.why }));
    json!({ "evidence": evidence.collect::<Value>(), "problems": problems.collect::<Value>() })
}

/// What one piece of evidence proves, with both statements side by side.
pub(super) fn page(verified: &Verified, newest: &Cluster) -> String {
    let id = verified.id();
    let cluster = verified.cluster();
    let culprit = verified.culprit();
    let replica = replica_with_operator(cluster, id.position);
    let deed = &verified.contradiction().deed;
    let mut text =
        fitted(&format!("Proved: replica {replica} is faulty. It {deed}. Its key signed both statements:\n\n"));
    text += &side_by_side(&verified.contradiction().rows);
    let known = format!("epoch {}, the newest that is known here", newest.epoch());
    let member = match verified.position_in(newest) {
        Some(position) => format!("yes: the key is that of replica {position} in {known}"),
        None => format!("no: the key is not in {known}"),
    };
    let facts = [
        ("evidence", id.to_string()),
        ("cluster", spelled(&cluster.scope().domain.cluster)),
        ("epoch", format!("{}, which runs {}", id.epoch, cluster.contents().protocol)),
        ("replica", format!("{replica} at {}", shown(&culprit.address))),
        ("key", hex::encode(culprit.voting_key)),
        ("card", format!("fingerprint {}", fingerprint(&[culprit.voting_key, culprit.transport_key]))),
        ("member", member),
    ];
    text += "\n";
    text.extend(facts.map(|(name, fact)| output::hanging(&format!("{name:9}"), &fact, output::columns())));
    text + &fitted(
        "\nEvidence names a key, not an intent. A stolen key produces it too, and so does a replica that ran twice or \
         was started from an old copy of its folder.\n",
    )
}

/// One verified piece of evidence, as JSON.
pub(super) fn json(verified: &Verified, newest: &Cluster) -> Value {
    let id = verified.id();
    let descriptor = verified.cluster().contents();
    let culprit = verified.culprit();
    let field = |row: &Row| {
        let Row { field, values: [first, second], differs } = row;
        json!({ "field": field, "first": first, "second": second, "differs": differs })
    };
    json!({
        "proved": true,
        "id": id.to_string(),
        "cluster": hex::encode(verified.cluster().scope().domain.cluster.as_bytes()),
        "epoch": id.epoch.get(),
        "protocol": descriptor.protocol.name(),
        "replica": id.position,
        "operator": descriptor.operators.get(usize::from(culprit.operator)).map(|operator| &operator.name),
        "key": hex::encode(culprit.voting_key),
        "kind": verified.contradiction().kind,
        "deed": verified.contradiction().deed,
        "statements": verified.contradiction().rows.iter().map(field).collect::<Value>(),
        "newest_epoch": newest.epoch().get(),
        "replica_now": verified.position_in(newest),
    })
}

fn fitted(text: &str) -> String {
    output::fitted(text, output::columns())
}

/// A table whose columns are aligned to the left. The last one is wrapped.
fn table(rows: &[[String; 5]]) -> String {
    let grid = output::grid(rows.iter().map(|row| &row[..4]));
    grid.lines().zip(rows).map(|(begins, row)| output::hanging(&begins, &row[4], output::columns())).collect()
}

fn side_by_side(rows: &[Row]) -> String {
    let line = |mark: &str, field: &str, [first, second]: [&str; 2]| {
        format!("{mark:2}{field:12}{first:COLUMN$}  {second}").trim_end().to_owned() + "\n"
    };
    let mut text = line("", "", ["FIRST STATEMENT", "SECOND STATEMENT"]);
    for Row { field, values, differs } in rows {
        let cells = [wrapped(&values[0]), wrapped(&values[1])];
        for number in 0..cells[0].len().max(cells[1].len()) {
            let parts = cells.each_ref().map(|lines| lines.get(number).map_or("", String::as_str));
            text += &line(if *differs { "*" } else { "" }, if number == 0 { field } else { "" }, parts);
        }
    }
    text + "(* marks the contradiction)\n"
}

/// The lines of a cell. A digest fills two.
fn wrapped(value: &str) -> Vec<String> {
    let lines = output::hanging("", value, COLUMN);
    let parts = lines.lines().flat_map(|line| line.as_bytes().chunks(COLUMN));
    parts.map(|part| String::from_utf8_lossy(part).into_owned()).collect()
}

#[cfg(test)]
mod tests;
