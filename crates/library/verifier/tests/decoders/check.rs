//! Properties of the decoders of envelopes, shapes, trust files and receipts, for any input.

use crate::notary::{self, Notary};
use crate::verdict::Verdict;
use bytes::Bytes;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::sync::LazyLock;
use synod_client_logic::receipt::Proof;
use synod_kernel::descriptor::{Draft, ServiceName};
use synod_kernel::{Digest, Encode};
use synod_schema::{Envelope, JsonForm, Kind, Shape, TrustFile};
use synod_verifier::{Error, Verifier, json};

/// The service of the cluster. Its operations are texts, and its answers and failures are numbers.
pub(crate) const SERVICE: &str = "tally/1";
/// The seed of the only user who has signed anything.
pub(crate) const USER: u8 = 50;
/// The counter of the only request of that user.
pub(crate) const COUNTER: u64 = 3;
/// The batch of all receipts.
pub(crate) const BATCH: u64 = 5;
/// What the replicas have answered to each of the [`REQUESTS`].
pub(crate) const ANSWERS: [u8; 3] = [21, 22, 23];
/// The operation of all requests, in JSON.
const OPERATION: &str = "\"add\"";

/// The cluster in its first epoch.
pub(crate) static CLUSTER: LazyLock<Notary> =
    LazyLock::new(|| Notary::new(|draft| draft.service = ServiceName::new(SERVICE).ok()));
static TRUSTED: LazyLock<Vec<u8>> = LazyLock::new(|| trust_file_of(&CLUSTER).to_vec());

/// A read, the question for a user's counter, and that user's request.
pub(crate) static REQUESTS: LazyLock<[Vec<u8>; 3]> = LazyLock::new(|| {
    let verifier = verifier();
    [
        verifier.read(OPERATION, &[1; 16]).expect("a text"),
        verifier.counter(notary::public(USER), &[2; 16]),
        verifier.sign(&notary::secret(USER), COUNTER, OPERATION).expect("a text"),
    ]
});

/// The receipt of the read, from the first epoch.
static RECEIPT: LazyLock<Vec<u8>> =
    LazyLock::new(|| CLUSTER.prove(&[CLUSTER.executed(BATCH, &[(REQUESTS[0].clone(), vec![0, ANSWERS[0]])])]));

/// What a verifier trusts who knows this epoch.
pub(crate) fn trust_file_of(cluster: &Notary) -> TrustFile {
    let first = &cluster.chain.clusters()[0];
    TrustFile {
        first: Draft { descriptor: first.contents().clone(), service: first.service().cloned() }.to_bytes(),
        lineage: cluster.lineage().to_bytes(),
        service: SERVICE.to_owned(),
        operation: Shape::of::<String>(),
        answer: Shape::of::<u8>(),
        failure: Shape::of::<u8>(),
        operation_form: JsonForm::default(),
        answer_form: JsonForm::default(),
    }
}

/// The name of the cluster.
pub(crate) fn cluster_name() -> Digest {
    CLUSTER.chain.current().digest()
}

fn verifier() -> Verifier {
    Verifier::open(&TRUSTED, false).expect("a cluster that tolerates a liar")
}

/// Checks an envelope. Bytes after it mean nothing, and a signature covers its fields and not their encoding, so an
/// envelope has many encodings.
pub(crate) fn envelope(input: &[u8]) -> Verdict {
    let Some(envelope) = Envelope::parse(input) else { return Verdict::Malformed };
    let encoded = envelope.to_vec();
    assert!(encoded.len() <= input.len(), "all that was decoded was there");
    let continued = [&encoded[..], b"more"].concat();
    assert_eq!(Envelope::parse(&continued).map(Envelope::to_vec).as_ref(), Some(&encoded), "it ends by itself");
    let Envelope::Signed(signed) = envelope else { return Verdict::Valid };
    if !signed.is_genuine(&cluster_name()) {
        return Verdict::Forged;
    }
    assert_eq!(encoded, REQUESTS[2], "nothing else was ever signed for this cluster");
    Verdict::Valid
}

/// Checks a stored shape, a program's shape and the notes on the JSON of the latter, which a value follows. The value
/// is tried as postcard and as JSON.
pub(crate) fn shapes(input: &[u8]) -> Verdict {
    let Ok(((stored, now, form), value)) = postcard::take_from_bytes::<(Shape, Shape, JsonForm)>(input) else {
        return Verdict::Malformed;
    };
    let plain = JsonForm::default();
    if now.difference_from(&stored).is_none()
        && let Some(meant) = json::decode(&stored, &plain, value)
    {
        assert_eq!(json::decode(&now, &plain, value), Some(meant), "without a difference, nothing is misread");
    }
    let mut converted = json::decode(&now, &form, value);
    // JSON cannot say which of two equal names it means, and no type has such names.
    if has_distinct_names(&now) {
        if converted.is_none() {
            let encoded = str::from_utf8(value).ok().and_then(|text| json::encode(&now, &form, text).ok());
            converted = encoded.and_then(|encoded| json::decode(&now, &form, &encoded));
        }
        if let Some(converted) = &converted {
            assert_arrives_as_written(&now, &form, converted);
        }
    }
    if converted.is_some() { Verdict::Valid } else { Verdict::Malformed }
}

fn has_distinct_names(shape: &Shape) -> bool {
    (0..).map_while(|position| shape.node(position)).all(|node| match &node.kind {
        Kind::Struct(names) | Kind::Enum(names) => names.iter().collect::<BTreeSet<_>>().len() == names.len(),
        _ => true,
    })
}

/// A user may sign the encoding, so the value is either refused or arrives unchanged.
fn assert_arrives_as_written(shape: &Shape, form: &JsonForm, value: &Value) {
    let Ok(encoded) = json::encode(shape, form, &value.to_string()) else { return };
    // A decoder allows fewer parts for a shorter encoding, so it may refuse this one.
    if let Some(arrived) = json::decode(shape, form, &encoded) {
        assert_eq!(&arrived, value);
    }
}

/// Checks a trust file, and uses the verifier that it makes. A file that no verifier opens counts as forged.
pub(crate) fn trust(input: &[u8]) -> Verdict {
    let Some(file) = TrustFile::parse(input) else { return Verdict::Malformed };
    let encoded = file.to_vec();
    assert!(encoded.len() <= input.len(), "all that was decoded was there");
    assert_eq!(TrustFile::parse(&encoded), Some(file));
    let Ok(mut verifier) = Verifier::open(input, false) else { return Verdict::Forged };
    for operation in [OPERATION, "null", "[7, \"::1\"]", "{\"a\": {}}"] {
        if let Ok(request) = verifier.read(operation, &[0; 16]) {
            let is_read = matches!(Envelope::parse(&request), Some(Envelope::Read { .. }));
            assert!(is_read, "no shape turns a read into something else");
        }
    }
    let before = verifier.progress().expect("nothing was lost yet");
    if verifier.verify(&REQUESTS[0], before, RECEIPT.clone()).is_ok() {
        assert_eq!((verifier.cluster(), verifier.service()), (cluster_name(), SERVICE), "the receipt fits no other");
    }
    Verdict::Valid
}

/// Checks a receipt, preceded by a byte that says for which of the [`REQUESTS`] it is shown.
pub(crate) fn receipt(input: &[u8]) -> Verdict {
    let Some((&which, receipt)) = input.split_first() else { return Verdict::Malformed };
    let which = usize::from(which) % REQUESTS.len();
    let mut verifier = verifier();
    let before = verifier.progress().expect("nothing was lost yet");
    match verifier.verify(&REQUESTS[which], before, receipt.to_vec()) {
        Ok(verified) => {
            assert_eq!((verified.answer, verified.batch), (json!(ANSWERS[which]), BATCH), "nothing else was signed");
            Verdict::Valid
        }
        Err(Error::Failed(why) | Error::Refused(why)) => {
            assert_eq!(why, json!(ANSWERS[which]), "nothing else was signed");
            Verdict::Valid
        }
        Err(Error::Unverified(_)) => {
            let after = verifier.progress().expect("a gateway cannot stop a verifier");
            assert_eq!(json!(after)["batch"], 0, "a receipt that is refused proves no progress");
            let is_proof = Proof::from_file(&Bytes::copy_from_slice(receipt)).is_ok();
            if is_proof { Verdict::Forged } else { Verdict::Malformed }
        }
        Err(error @ (Error::Trust(_) | Error::Operation(_) | Error::Behind(_))) => {
            panic!("a gateway has put the blame on somebody else: {error:?}")
        }
    }
}
