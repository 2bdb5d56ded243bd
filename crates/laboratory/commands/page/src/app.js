// Shows the screen that the address names.

import { clusterScreen } from "./cluster-demo.js";
import { compareScreen } from "./compare.js";
import { courseScreen } from "./course.js";
import { complaint, html, refill } from "./dom.js";
import { isInHall, leaveHall, retries, turnSlide } from "./hall.js";
import { lessonScreen } from "./lesson.js";
import { liveScreen } from "./live.js";
import { playScreen } from "./play.js";
import { openingScreen, summaryScreen } from "./short-path.js";
import { embedded, place } from "./source.js";
import { Viewer, shownViewers } from "./viewer.js";
/** @import { Place } from "./types.ts" */

const SCREENS = [
  ...(embedded.has_cluster ? [["cluster", "Cluster"]] : []),
  ["live", "Simulation"],
  ["course", "Course"],
  ["play", "Play"],
  ["compare", "Paxos under attack"],
];

/** @param {Place} where */
async function screenAt(where) {
  const [{ catalogue, run }, [name = SCREENS[0][0], id]] = [embedded, where.path];
  if (run) return [new Viewer(run).element];
  if (!catalogue) throw new Error("this file has neither a run nor a course");
  if (name === "cluster" && embedded.has_cluster) return clusterScreen();
  if (name === "live") return liveScreen(catalogue, where.parameters);
  if (name === "course") return courseScreen(catalogue);
  if (name === "opening") return openingScreen(catalogue);
  if (name === "summary") return summaryScreen(catalogue, where.parameters);
  if (name === "lesson") return lessonScreen(catalogue, id, where.parameters);
  if (name === "play") return playScreen(catalogue, where);
  if (name === "compare") return compareScreen(id);
  throw new Error(`there is no screen “${name}”; choose one above`);
}

const [menu, content] = [html("nav"), html("main")];
let navigations = 0;

async function navigate() {
  const [where, number] = [place(), ++navigations];
  const isInCourse = ["opening", "lesson", "summary"].includes(where.path[0]);
  const current = isInCourse ? "course" : (where.path[0] ?? SCREENS[0][0]);
  const links = SCREENS.map(([name, label]) =>
    html("a", { href: `#/${name}`, "aria-current": name === current && "page" }, label),
  );
  refill(menu, html("strong", {}, "synod"), ...(embedded.catalogue ? links : []));
  content.setAttribute("aria-busy", "true");
  const screen = await screenAt(where).catch((error) => [
    complaint(error),
    isInHall() && retries(() => void navigate()),
  ]);
  // The visitor may have gone on meanwhile.
  if (number !== navigations) return;
  document.body.classList.toggle("hall", isInHall());
  refill(content, ...screen).removeAttribute("aria-busy");
  if (!where.parameters.has("line")) scrollTo(0, 0);
  document.title = [content.querySelector("h1")?.textContent, "synod"].filter(Boolean).join(" · ");
}

/** @type {Record<string, number>} The keys that step through a run, with how far each goes. */
const KEYS = { ArrowRight: 1, ArrowLeft: -1, End: Infinity, Home: -Infinity };
/** @type {Record<string, number>} A presenter's remote control sends one of these pairs. */
const HALL_KEYS = { ...KEYS, PageDown: 1, PageUp: -1, ArrowDown: 1, ArrowUp: -1 };

addEventListener("keydown", (event) => {
  const isTyping = event.target instanceof Element && event.target.closest("input, select, textarea, .menu");
  if (isTyping || event.altKey || event.ctrlKey || event.metaKey) return;
  if (event.key === "Escape") return leaveHall();
  if (event.key === " " && (isInHall() || (event.target === document.body && document.querySelector(".of-ring")))) {
    event.preventDefault();
    return shownViewers().forEach(({ playback }) => playback.toggle.click());
  }
  const [direction, viewers] = [(isInHall() ? HALL_KEYS : KEYS)[event.key], shownViewers()];
  if (!direction || (viewers.length === 0 && !isInHall())) return;
  event.preventDefault();
  const hasMoved = viewers.map((viewer) => viewer.stepBy(direction)).includes(true);
  if (!hasMoved && isInHall() && Number.isFinite(direction)) turnSlide(direction);
});
// The links of a slide lead through the steps of its run first, as the keys do.
content.addEventListener("click", (event) => {
  const link = event.target instanceof Element && event.target.closest(".turns a[rel]");
  if (!link) return;
  const direction = link.getAttribute("rel") === "next" ? 1 : -1;
  if (shownViewers().some((viewer) => viewer.stepBy(direction))) event.preventDefault();
});
// A browser keeps the Escape key to itself when it leaves the full screen.
addEventListener("fullscreenchange", () => document.fullscreenElement ?? leaveHall());
addEventListener("hashchange", () => void navigate());
document.body.prepend(menu, content);
void navigate();
