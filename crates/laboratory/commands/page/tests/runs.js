// Lets tests use the page's own modules on the server's runs, without a browser.

// The modules look for their data in a document.
globalThis.document = { getElementById: () => null, readyState: "complete" };

export const { modelOf } = await import("../src/model.js");
export const { branched, commandsToLie, explainLiars } = await import("../src/attack.js");

/** The protocols that a server offers, the first line of its running cluster, and its simulator. */
export async function laboratoryAt(url) {
  const page = await (await fetch(url)).text();
  const { catalogue, opening } = JSON.parse(/<script id="data"[^>]*>(.*?)<\/script>/s.exec(page)[1]);
  const cluster = ({ name, survives_lies }) =>
    opening.script.split("\n")[0].replace("pbft, replicas = 4", `${name}, replicas = ${survives_lies ? 4 : 3}`);
  const simulate = async (lines) => {
    const response = await fetch(new URL("run", url), { method: "POST", body: lines.join("\n") });
    if (!response.ok) throw new Error(`${await response.text()}\n${lines.join("\n")}`);
    return response.json();
  };
  return { protocols: catalogue.protocols, cluster, simulate };
}

/** The lines with which a running cluster sends requests. */
export function requests(...numbers) {
  return numbers.flatMap((number) => [`c0 put x = ${number}`, "wait 250 ms"]);
}
