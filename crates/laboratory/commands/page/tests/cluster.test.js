// The screen of a real cluster, in a browser.

import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { after, afterEach, before, test } from "node:test";
import { launch, SYNOD } from "./browser.js";

const commands = [];
const complaints = [];
let browser, folder, demoUrl, demoClient;

/** Starts a command, and returns it with the first address that it prints. */
async function serve(...words) {
  const options = { env: { ...process.env, TMPDIR: folder }, stdio: ["ignore", "pipe", "inherit"] };
  const command = spawn(SYNOD, words, options);
  commands.push({ command, ended: once(command, "exit") });
  let client;
  for await (const line of createInterface(command.stdout)) {
    client ??= line.match(/logs are in (.+)/)?.[1].concat("/client");
    const url = line.match(/http:\S+/)?.[0];
    if (url) return { command, url, client };
  }
  throw new Error(`synod ${words[0]} has ended without an address`);
}

async function open(url) {
  const page = await browser.newPage();
  page.setDefaultTimeout(60_000);
  page.on("pageerror", (error) => complaints.push(error.message));
  page.on("console", (message) => /Content Security/.test(message.text()) && complaints.push(message.text()));
  await page.goto(url);
  return page;
}

const headline = (page, name) => page.getByRole("heading", { level: 1, name }).waitFor();
const press = (page, name) => page.getByRole("button", { name, exact: true }).click();
const answer = (page, text) => page.locator("samp", { hasText: text }).waitFor();

/** The next report that the page gets of this kind. On a busy machine, any sample can lack the answers of replicas. */
async function nextReport(page, isWanted = ({ verdict }) => verdict.urgency === "none") {
  const hasIt = async (response) => {
    if (!response.url().endsWith("/cluster")) return false;
    const { overview } = await response.json();
    return Boolean(overview) && isWanted(overview);
  };
  return (await page.waitForResponse(hasIt)).json();
}

/** How far the demo's buttons are from the top of the page. */
const topOfButtons = (page) => page.locator(".live-demo").evaluate((it) => it.offsetTop);

/** Waits for the buttons to be at that place. The banner above them grows only while it has several remedies. */
const buttonsAt = (page, top) =>
  page.waitForFunction((wanted) => document.querySelector(".live-demo").offsetTop === wanted, top);

/** Opens the demo's page. `show` then replaces the overview by an edited copy of a healthy one. */
async function openEditable() {
  const page = await open(demoUrl);
  const report = await nextReport(page);
  const healthy = report.overview;
  await page.route("**/cluster", (route) => route.fulfill({ json: report }));
  const show = async (edit) => {
    report.overview = structuredClone(healthy);
    edit(report.overview);
    report.history.at(-1).at = report.now += 1;
    report.overview.verdict.summary = `Sample ${report.now}`;
    await page.getByText(report.overview.verdict.summary).waitFor();
  };
  return { page, show };
}

before(async () => {
  [browser, folder] = await Promise.all([launch(), mkdtemp(join(tmpdir(), "synod-page-"))]);
  ({ url: demoUrl, client: demoClient } = await serve("demo", "--ops", "10", "--page-port", "0"));
});

afterEach(async (t) => {
  for (const context of browser.contexts()) {
    // A wait that has timed out does not say what the page showed instead.
    if (t.error) for (const page of context.pages()) t.diagnostic(await page.locator("main").innerText());
    // An open page goes on polling and drawing, which slows the later tests.
    await context.close();
  }
});

after(async () => {
  await browser.close();
  for (const { command } of commands) command.kill();
  await Promise.all(commands.map(({ ended }) => ended));
  await rm(folder, { recursive: true });
  assert.deepEqual(complaints, []);
});

test("a click in the demo kills a replica, the store goes on, and another click heals it", async () => {
  const page = await open(demoUrl);
  await headline(page, "Tolerates 1 more fault");
  await press(page, "Kill: replica 3");
  await answer(page, "replica 3 is killed");
  await headline(page, "Tolerates no more faults");
  // The other replicas notice one by one that their links are cut.
  await page.locator(".live-cut").nth(2).waitFor({ state: "attached" });
  assert.equal(await page.locator(".live-cut").count(), 3);
  const value = `<img src=x> it's "text"`;
  await page.getByLabel("Value").fill(value);
  await press(page, "Put");
  await answer(page, "written at revision");
  await press(page, "Get");
  await answer(page, value);
  await press(page, "Heal all");
  await answer(page, "all replicas run");
  await headline(page, "Tolerates 1 more fault");
});

test("selected text stays selected while the figures beside it change", async () => {
  const { page, show } = await openEditable();
  await show(() => {});
  for (const selector of ["h1", ".live-table th", ".live-node text"]) {
    const element = page.locator(selector).first();
    await element.evaluate((it) => getSelection().selectAllChildren(it));
    const selected = await page.evaluate(() => String(getSelection()));
    assert.notEqual(selected, "", selector);
    await show((overview) => (overview.executed += 1));
    assert.equal(await page.evaluate(() => String(getSelection())), selected, selector);
  }
});

test("a reload in the course keeps the secret, and the address of the course does not show it", async () => {
  const page = await open(demoUrl);
  await page.getByRole("link", { name: "Course" }).click();
  await headline(page, "Why Byzantine fault tolerance works");
  await page.reload();
  assert.doesNotMatch(page.url(), /secret/);
  await page.getByRole("link", { name: "Cluster", exact: true }).click();
  await page.locator(".live-demo").waitFor();
});

test("without the secret the demo's page only says what it lacks", async () => {
  const page = await open(demoUrl.split("#")[0]);
  await page.getByText("open the whole address").waitFor();
  assert.equal(await page.getByRole("button").count(), 0);
});

test("the status page has no buttons, and says what its client may not see and when it is out of date", async () => {
  const { command, url } = await serve("status", "--dir", demoClient, "--web", "--port", "0", "--no-browser");
  const page = await open(url);
  await headline(page, "This client cannot see what waits for a vote");
  await page.locator(".live-up").nth(5).waitFor({ state: "attached" });
  assert.deepEqual([await page.locator(".live-up").count(), await page.getByRole("button").count()], [6, 0]);
  await page.getByText("UNKNOWN: whether proposals wait").waitFor();
  assert.equal(await page.locator(".live-banner.live-good").count(), 0);
  command.kill();
  await page.getByRole("alert").getByText("Out of date").waitFor();
});

test("a sample is not out of date while synod may be waiting for a silent replica", async () => {
  const options = ["--web", "--port", "0", "--no-browser", "--timeout", "10s"];
  const { command, url } = await serve("status", "--dir", demoClient, ...options);
  const page = await open(url);
  await headline(page, "This client cannot see");
  const report = await (await page.waitForResponse("**/cluster")).json();
  const { at } = report.history.at(-1);
  let age = 40;
  await page.route("**/cluster", (route) => route.fulfill({ json: { ...report, now: at + age } }));
  const complaint = page.getByRole("alert").getByText("Out of date");
  await complaint.waitFor();
  age = 21;
  await complaint.waitFor({ state: "hidden" });
  command.kill();
});

test("what a replica says stays text, and its accusation is not shown as proof", async () => {
  const page = await open(demoUrl);
  const report = await nextReport(page);
  const { members, status } = report.overview;
  members[1].state = status.replicas[1].version = "<img src=x>";
  [status.replicas[1].sequence, status.replicas[2].accused_by] = [2 ** 64, [1]];
  report.history.at(-1).at = report.now += 0.001;
  await page.route("**/cluster", (route) => route.fulfill({ json: report }));
  await page.getByRole("cell", { name: "? <img src=x>" }).waitFor();
  assert.equal(await page.locator("img").count(), 0);
  assert.match(await page.locator(".live-evidence p").innerText(), /^claimed Replica 1 accuses replica 2\./);
});

test("names stay text, and the page lists what the replicas have not told", async () => {
  const page = await open(demoUrl);
  const report = await nextReport(page);
  const [{ overview }, name] = [report, "<img src=x>\u202e\u0007\u3164"];
  await page.route("**/cluster", (route) => {
    report.history.at(-1).at = report.now += 0.001;
    return route.fulfill({ json: report });
  });
  overview.untold = ["the alarms"];
  await page.getByText("UNKNOWN: the alarms.").waitFor();

  overview.operators[0] = overview.members[0].operator = overview.status.budgets[0].client = name;
  const votes = [{ operator: name, expires: "2000-01-01T00:00:00Z" }];
  overview.decisions.matters = [
    { kind: "proposal", proposal: { number: 1, proposer: name, action: name, votes, votes_needed: 2 }, vote: name },
    { kind: "suspended", client: name, by: name, resume: name, revoke: name },
    { kind: "spent", operator: name, renew: name },
  ];
  await page.getByText(String.raw`The vote of <img src=x>\u{202e}\u{7}\u{3164} was due to expire`).waitFor();
  assert.doesNotMatch(await page.locator("main").textContent(), /[\p{Cc}\p{Cf}]/u);
  assert.equal(await page.locator("img").count(), 0);
});

test("the banner shows the verdict, with a word and a colour for its urgency", async () => {
  const { page, show } = await openEditable();
  const words = { none: "Healthy", attention: "Attention", fault: "Urgent", outage: "Outage" };
  const colours = new Set();
  for (const [urgency, word] of Object.entries(words)) {
    await show((it) => (it.verdict = { urgency, headline: "A headline", remedy: "A remedy." }));
    assert.equal(await page.title(), `${word}: A headline · synod`);
    await page.locator(".live-urgency", { hasText: word }).waitFor();
    assert.equal(await page.locator(".live-remedy").innerText(), "What to do: A remedy.");
    colours.add(await page.locator(".live-banner").evaluate((it) => getComputedStyle(it).backgroundColor));
  }
  assert.equal(colours.size, 4);
});

test("the most urgent warning comes first, and only a claim has a label", async () => {
  const { page, show } = await openEditable();
  const advice = { urgency: "advice", trust: "claimed", text: "disk" };
  const fault = { urgency: "fault", trust: "vouched", text: "liar" };
  await show((it) => (it.warnings = [advice, fault]));
  assert.deepEqual(await page.locator(".live-warning").allInnerTexts(), ["! Urgent liar", "• Advice disk claimed"]);
  assert.deepEqual(new Set(await page.locator(".live-tag").allInnerTexts()), new Set(["claimed"]));
});

test("with more faulty replicas than the cluster tolerates, the page blames none of them", async () => {
  const { page, show } = await openEditable();
  await show(({ status }) => {
    status.too_many_faulty = true;
    for (const replica of status.replicas) replica.wrong_answers = 1;
  });
  await page.locator(".live-evidence", { hasText: "Only a proof counts now" }).waitFor();
  assert.equal(await page.locator(".live-node.live-warn").count(), 4);
  assert.equal(await page.locator(".live-table, .live-evidence").getByText("wrong answer").count(), 0);
  assert.equal(await page.getByText("the faulty replicas can make up all else").count(), 1);
});

test("the banner shows the epoch's age if it is known", async () => {
  const { page, show } = await openEditable();
  for (const [text, seconds] of Object.entries({ "0 s": 0, "3 days": 3 * 86400, "–": null })) {
    await show((it) => (it.status.epoch_age_seconds = seconds));
    assert.equal(await page.locator(`dt:text("Epoch's age") + dd`).innerText(), text);
  }
});

test("an operator sees a suspension and a proposal, and the page's commands make it green again", async () => {
  const dirOf = (name) => join(demoClient, "..", name);
  const run = (name, ...words) => execFileSync(SYNOD, [...words, "--dir", dirOf(name)]);
  const { url } = await serve("status", "--dir", dirOf("bob"), "--web", "--port", "0", "--no-browser");
  const page = await open(url);
  await page.setViewportSize({ width: 400, height: 800 });
  await page.locator(".live-banner.live-good").waitFor();
  assert.deepEqual(await page.locator(".live-names bdi").allInnerTexts(), ["alice", "bob", "carol", "dave"]);

  run("client", "kv", "put", `<img/src=x>\u202e\u001b\u061c${"w".repeat(400)}`, "value");
  run("dave", "client", "suspend", "client");
  await headline(page, "1 decision waits");
  run("alice", "client", "resume", "client");
  await headline(page, "2 decisions wait");
  await page.getByText("It has 1 of 2 votes. The vote of alice expires in 23 hours").waitFor();
  await page.getByText(String.raw`<img/src=x>\u{202e}\u{1b}\u{61c}www`).waitFor();
  assert.equal(await page.locator("img, .live-banner.live-good").count(), 0);
  assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 400);

  // The charts go on, but the decisions stay: one sample without an answer would take them away.
  const hasProposal = ({ decisions }) => decisions.matters?.some(({ kind }) => kind === "proposal");
  const { overview } = await nextReport(page, hasProposal);
  await page.route("**/cluster", async (route) => {
    const report = await (await route.fetch()).json();
    await route.fulfill({ json: { ...report, overview } });
  });
  await page.locator(".live-command", { hasText: " vote " }).click();
  const charts = await page.locator(".live-charts").evaluateHandle((it) => it.cloneNode(true));
  await page.waitForFunction((drawn) => !document.querySelector(".live-charts").isEqualNode(drawn), charts);
  const vote = await page.evaluate(() => getSelection().toString());
  await page.unrouteAll({ behavior: "wait" });
  const { digest } = JSON.parse(execFileSync("sh", ["-c", `${vote} --dry-run --json`], { encoding: "utf8" }));
  execFileSync("sh", ["-c", `${vote} --digest ${digest}`]);
  await page.locator(".live-banner.live-good").waitFor();
  await page.getByText("dave has no suspension left").waitFor();
});

test("the demo names a replica that answers wrongly", async () => {
  const page = await open(demoUrl);
  await page.locator(".live-banner.live-good").waitFor();
  const top = await topOfButtons(page);
  assert.ok((await page.getByLabel("The lie").locator("optgroup").count()) > 5);
  // Replica 3 is a backup, and the lie is the one that is chosen at first.
  await press(page, "Lie: replica 3");
  await headline(page, "Replica 3 has answered wrongly");
  await page.locator(".live-banner.live-bad", { hasText: "Tolerates 0 more faults" }).waitFor();
  await page.locator(".live-node.live-bad", { hasText: "replica 3: wrong answers" }).waitFor();
  await page.getByRole("row", { name: /^3 .*! wrong answers/ }).waitFor();
  await page.locator(".live-evidence", { hasText: "failures.md#a-replica-gives-wrong-answers" }).waitFor();
  await buttonsAt(page, top);
  await press(page, "Heal all");
  await page.locator(".live-banner.live-good").waitFor();
});

test("without a quorum the demo says that writes have stopped, and which replicas to start", async () => {
  const page = await open(demoUrl);
  await page.locator(".live-banner.live-good").waitFor();
  const top = await topOfButtons(page);
  await press(page, "Kill: replica 1");
  await press(page, "Kill: replica 3");
  await headline(page, "Writes have stopped");
  await page.getByRole("status").filter({ hasText: "Writes have stopped" }).waitFor({ state: "attached" });
  await page.locator(".live-remedy", { hasText: "replicas 1 (bob) and 3 (dave) to start them" }).waitFor();
  await buttonsAt(page, top);
  await press(page, "Start: replica 1");
  await headline(page, "Tolerates no more faults");
});
