// Asks the synod that serves this page.

/**
 * Returns the text of the answer.
 * @param {string} path
 * @param {RequestInit} request
 */
export async function askServer(path, request) {
  const response = await fetch(path, request).catch(() => {
    throw new Error("synod does not answer; start the command again");
  });
  if (!response.ok) throw new Error(await response.text());
  return response.text();
}

/**
 * The report on the cluster. In all its texts, characters that are invisible or change the reading order are escaped.
 * @param {string | null} secret
 * @returns {Promise<import("./cluster-types.ts").ClusterReport>}
 */
export async function askForReport(secret) {
  const text = await askServer("cluster", { headers: { "synod-secret": encodeURIComponent(secret ?? "") } });
  const escape = (/** @type {string} */ letter) => `\\u{${letter.codePointAt(0)?.toString(16)}}`;
  return JSON.parse(text, (_, value) =>
    typeof value === "string" ? value.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Cn}\p{DI}]/gu, escape) : value,
  );
}
