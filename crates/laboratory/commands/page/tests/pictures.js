// Writes the pictures of the README and the manual, with the page's own export.

import { fileURLToPath } from "node:url";
import { launch, save, serve } from "./browser.js";

const PICTURES = {
  fork: "lesson/claimed-reports?answer=none",
  "normal-case": "play/pbft/normal_case",
  "three-replicas": "lesson/shared-liars?answer=none",
  "no-commit": "lesson/no-commit?answer=none",
};
/** The run of the README's animation: a request, a primary that lies, and the view change that replaces it. */
const ANIMATED = [
  "cluster pbft, attack = equivocate, status interval in ms = 50",
  "lie r0",
  "c0 put x = 1",
  "wait 140 ms",
];

const [browser, server] = await Promise.all([launch(), serve()]);
try {
  const draw = async (name, screen, button) => {
    const page = await browser.newPage();
    await page.goto(`${server.url}#/${screen}`);
    const file = new URL(`../../../../../docs/learning/pictures/${name}.svg`, import.meta.url);
    await save(page, button, fileURLToPath(file));
  };
  for (const [name, screen] of Object.entries(PICTURES)) await draw(name, screen, "Save as SVG");
  await draw(
    "animation",
    `play?view=ring&${new URLSearchParams({ script: ANIMATED.join("\n") })}`,
    "Save as animation",
  );
} finally {
  server.stop();
  await browser.close();
}
