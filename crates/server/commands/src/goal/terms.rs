//! The table `terms`. Its keys are the options of a draft and a change, so both are read by the same code.

use super::document::{Named, unplaced};
use crate::ceremony::review::{duration, exact, membership};
use crate::ceremony::terms::Terms;
use crate::ceremony::text::label;
use clap::{Args, Command, FromArgMatches};
use std::error::Error;
use synod_kernel::descriptor::{Cluster, Governance, Parameters};
use synod_stores::name::{StoreName, short_name};
use toml::{Spanned, Value};

/// The file is for clusters whose operators vote.
const WITHOUT_KEY: &str = "governance";

/// Reads the table. An error has the key that is wrong.
pub(super) fn read(table: &Named<Value>) -> Result<Terms, (&Spanned<String>, String)> {
    let command = Terms::augment_args(Command::new("terms").no_binary_name(true).disable_help_flag(true));
    let options = command.get_arguments().filter_map(clap::Arg::get_long).filter(|option| *option != WITHOUT_KEY);
    let keys: Vec<String> = options.map(|option| option.replace('-', "_")).collect();
    let mut arguments = Vec::new();
    let mut terms = Terms::default();
    for (key, value) in table {
        let name = key.get_ref();
        if !keys.contains(name) {
            return Err((key, format!("there is no term {}; the terms are {}", label(name), keys.join(", "))));
        }
        let value = match value {
            Value::String(text) => text.clone(),
            Value::Integer(number) => number.to_string(),
            _ => return Err((key, format!("{name} has to be a whole number, or a text in quotes"))),
        };
        arguments.push(format!("--{}={value}", name.replace('_', "-")));
        let matches = command.clone().try_get_matches_from(&arguments);
        terms = matches.and_then(|matches| Terms::from_arg_matches(&matches)).map_err(|error| {
            let help = || "`synod change propose --help` has its values".to_owned();
            (
                key,
                format!(
                    "{name} cannot be {}: {}",
                    label(&value),
                    error.source().map_or_else(help, ToString::to_string)
                ),
            )
        })?;
    }
    Ok(terms)
}

/// The terms of a cluster. Those that follow its members are left out while they have their usual values, so that they
/// go on following.
pub(super) fn of(cluster: &Cluster) -> Named<Value> {
    let descriptor = cluster.contents();
    let members = membership(descriptor);
    let retention = descriptor.retention();
    let quota = StoreName::parse(cluster.service()).and_then(StoreName::quota);
    let texts = [
        ("protocol", Some(descriptor.protocol.name().to_owned())),
        ("service", Some(short_name(cluster.service()))),
        ("quota", quota.map(|quota| quota.to_string())),
        ("retention", retention.map(|retention| duration(retention.seconds))),
        ("live_budget", retention.map(|retention| exact(retention.budget.live_bytes))),
        ("history_budget", retention.map(|retention| exact(retention.budget.history_bytes))),
    ];
    let mut table: Named<Value> =
        texts.into_iter().filter_map(|(key, text)| Some((unplaced(key.to_owned()), text?.into()))).collect();
    table
        .extend(descriptor.edition().map(|edition| (unplaced("edition".to_owned()), i64::from(edition.year()).into())));

    let own = descriptor.parameters;
    let usual = Parameters::suited_to(descriptor.protocol, &members);
    let operators = u16::try_from(descriptor.operators.len()).unwrap_or(u16::MAX);
    let usual_counts = Governance::usual(operators, descriptor.faults);
    let counts = descriptor.governance.as_ref().unwrap_or(&usual_counts);
    let numbers: [(&str, u64, u64); 7] = [
        ("faults", descriptor.faults.into(), descriptor.protocol.most_faults(members.size()).into()),
        ("faulty_operators", counts.faulty_operators.into(), usual_counts.faulty_operators.into()),
        ("threshold", counts.threshold.into(), usual_counts.threshold.into()),
        ("window", own.window, usual.window),
        ("checkpoint_interval", own.checkpoint_interval, usual.checkpoint_interval),
        ("pipeline", own.pipeline, usual.pipeline),
        ("batch_size", own.batch_bytes.into(), usual.batch_bytes.into()),
    ];
    for (key, number, _) in numbers.into_iter().filter(|(_, number, usual)| number != usual) {
        table.insert(unplaced(key.to_owned()), number.cast_signed().into());
    }
    let times = [
        ("view_timeout", own.view_timeout_ms, usual.view_timeout_ms),
        ("status_interval", own.status_interval_ms, usual.status_interval_ms),
    ];
    for (key, milliseconds, _) in times.into_iter().filter(|(_, time, usual)| time != usual) {
        table.insert(unplaced(key.to_owned()), format!("{milliseconds}ms").into());
    }
    table
}
