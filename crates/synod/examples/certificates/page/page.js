// Looks certificates up and changes them, through a gateway that it does not trust.

import { Verifier } from "synod-verifier";

/** The secret of the example's first issuer. A real one is random, and stays with its owner. */
const ISSUER_SECRET = new Uint8Array(32).fill(1);
const YEAR_SECONDS = 365 * 24 * 3600;

const form = /** @type {HTMLFormElement} */ (document.querySelector("form"));
const output = /** @type {HTMLOutputElement} */ (document.querySelector("output"));
const clusterName = /** @type {HTMLElement} */ (document.querySelector("code"));

// The trust file comes with the page, and not from the gateway.
const trustFile = fetch("registry.trust").then((response) => response.bytes());
const honestGateway = fetch("gateway.txt").then((response) => response.text());

/** @typedef {{ certificate: { holder: string, status: string, expires: number }, has_expired: boolean }} Found */
/** @typedef {{ Found: Found } | "Unknown" | "Done" | "Refused"} Answer */

/** @param {Answer} answer */
function describe(answer) {
  if (typeof answer === "string") {
    const sentences = { Unknown: "There is no such certificate.", Done: "Done.", Refused: "The registry has refused." };
    return sentences[answer];
  }
  const { certificate, has_expired } = answer.Found;
  // The replicas' time lags, so it cannot prove that a certificate is still valid.
  const isOver = has_expired || certificate.expires * 1000 <= Date.now();
  const status = certificate.status === "Valid" && isOver ? "expired" : certificate.status.toLowerCase();
  return `The certificate of ${certificate.holder} is ${status}.`;
}

/**
 * @param {Verifier<unknown, Answer>} registry
 * @param {string} action
 * @param {string} serial
 */
async function ask(registry, action, serial) {
  if (action === "lookup") {
    return registry.read({ Lookup: serial });
  }
  const expires = Math.floor(Date.now() / 1000) + YEAR_SECONDS;
  const order =
    action === "issue" ? { Issue: { serial, holder: "new.example", expires } } : { Mark: { serial, status: action } };
  return registry.send(await registry.sign(ISSUER_SECRET, order));
}

form.addEventListener("submit", async (event) => {
  event.preventDefault();
  const fields = new FormData(form);
  const action = /** @type {HTMLButtonElement} */ (event.submitter).value;
  output.className = "";
  output.value = "Asking…";
  try {
    const gateway = String(fields.get("gateway")) || (await honestGateway);
    /** @type {Verifier<unknown, Answer>} */
    const registry = await Verifier.open(await trustFile, gateway, { allowDevelopment: true });
    clusterName.textContent = registry.cluster;
    const { answer, batch } = await ask(registry, action, String(fields.get("serial")));
    output.value = `${describe(answer)} The replicas have signed that in batch ${batch}.`;
    output.className = "verified";
  } catch (error) {
    output.value = `No answer is accepted: ${/** @type {Error} */ (error).message}.`;
    output.className = "refused";
  }
});
