// Reads a caption as a list of claims, and looks for each of them in the steps and arrows that the simulator recorded.
// It shares no code with the narrator. A sentence that it cannot read counts as false.

const NAMES = String.raw`[rc]\d+(?:(?:, | and | or )[rc]\d+)*`;
const VALUE = String.raw`(?:[A-Z]\d*|null|\[\S+\])`;
const VALUES = `${VALUE}(?:(?:, | and )${VALUE})*`;
const LABELS = "“[^”]*”(?:(?:, | and )“[^”]*”)*(?: and more)?";

const itemsOf = (list) => list.split(/, | and | or /);
const labelsOf = (list) => [...list.matchAll(/“(?:false )?(.*?)”/g)].map(([, label]) => label);

/** The steps of several facts, if all of them hold. Each fact is the list of the steps that show it. */
const all = (facts) => (facts.every((steps) => steps.length > 0) ? facts.flat() : []);

/** What one participant has done in the steps from `first` to `last`. */
class Witness {
  constructor(run, arrows, lane, [first, last]) {
    Object.assign(this, { run, arrows, lane });
    this.steps = Array.from({ length: last - first + 1 }, (_, at) => first + at).filter(
      (it) => run.steps[it].lane === lane,
    );
    this.sent = arrows.filter(({ sent }) => this.steps.includes(sent));
  }

  when(holds) {
    return this.steps.filter((number) => holds(this.run.steps[number], number));
  }

  does(kind, holds = () => true) {
    return this.when(({ acts }) => acts.some((act) => act.kind === kind && holds(act)));
  }

  sends(holds) {
    return this.sent.filter(holds).map(({ sent }) => sent);
  }

  sendsTo(names, holds) {
    const receivers = names === "all replicas" ? this.run.lanes.filter((it) => it[0] === "r") : itemsOf(names);
    return all(receivers.map((name) => this.sends((it) => this.run.lanes[it.to] === name && holds(it))));
  }

  isRepeated(arrow) {
    return this.arrows.some((it) => it.from === this.lane && it.message === arrow.message && it.sent < arrow.sent);
  }

  /** For each subject, how many different replicas' votes it has heard or cast up to a step. */
  counts(name, step, value) {
    const { run, lane } = this;
    const own = run.steps.slice(0, step + 1).flatMap((it) => (it.lane === lane ? it.decides : []));
    const isHad = (it) =>
      it.from === lane ? it.sent <= step : it.to === lane && !it.is_lost && (it.ended ?? Infinity) <= step;
    const had = [...this.arrows.filter(isHad), ...own.map((it) => ({ from: lane, ...run.messages[it] }))];
    const news = [
      ...had.filter(({ sent, ended }) => sent === step || ended === step),
      ...run.steps[step].decides.map((it) => run.messages[it]),
    ];
    const signers = ({ vote, from }) =>
      vote.signers.length > 0 ? vote.signers.map((it) => `r${it}`) : run.lanes[from];
    return news
      .filter((it) => it.vote?.name === name && (!value || it.value === value))
      .map((one) => had.filter(({ vote }) => vote?.name === name && vote.subject === one.vote.subject))
      .map((equal) => new Set(equal.flatMap(signers)).size);
  }

  lies(what) {
    const parts = [...what.matchAll(new RegExp(`(“.*?”)(?: to (${NAMES}))?`, "g"))];
    const sides = parts.map(([, label, names]) => {
      const isMeant = (it) => it.label === labelsOf(label)[0] && (it.truth || !label.startsWith("“false"));
      return names ? this.sendsTo(names, isMeant) : this.sends(isMeant);
    });
    const receivers = parts.flatMap(([, , names]) => itemsOf(names ?? ""));
    if (what.includes(" but ") && (parts.length !== 2 || new Set(receivers).size < receivers.length)) return [];
    return all([...sides, this.sends((it) => it.truth && labelsOf(what).includes(it.label))]);
  }
}

const isRequest = (it) => it.kind === "Request";
const bare = (operations) => operations.replace(/[()]/g, "");

/** Each form of a clause, with the steps that bear it out. */
const CLAUSES = [
  ["crash", (who) => who.does("crashes")],
  ["send an invalid message that nobody accepts", (who) => who.does("other", (it) => /^refused/.test(it.text))],
  ["start again", (who) => who.does("starts")],
  ["become faulty", (who) => who.does("lies")],
  ["accept the result", (who) => who.does("accepts")],
  ["save a checkpoint", (who) => who.does("saves")],
  ["install the state after number (\\d+)", (who, seq) => who.does("installs", (it) => it.seq === Number(seq))],
  [`try (${VALUE}) on a copy of the state`, (who, value) => who.does("tries", (it) => it.value === value)],
  [
    `execute (${VALUE}) \\((.*)\\)`,
    (who, value, what) => who.does("executes", (it) => it.value === value && bare(it.operations) === bare(what)),
  ],
  [
    `execute (${VALUES})`,
    (who, values) => all(itemsOf(values).map((value) => who.does("executes", (it) => it.value === value))),
  ],
  ["discard the log before the checkpoint", (who) => who.when(({ rules }) => rules.includes("StableCheckpoint"))],
  ["undo what was only tried", (who) => who.when(({ rules }) => rules.includes("Undo"))],
  [
    "have proof that (r\\d+) is faulty",
    (who, name) => who.when(({ standing }) => standing.accuses.includes(who.run.lanes.indexOf(name))),
  ],
  [
    "have (\\d+) ([\\w -]+)",
    (who, count, name) => who.when((_, step) => who.counts(name, step).some((it) => it >= Number(count))),
  ],
  [
    `have only (\\d+) of \\d+ ([\\w -]+?)(?: for (${VALUE}))?`,
    (who, count, name, value) => who.when((_, step) => who.counts(name, step, value).includes(Number(count))),
  ],
  [`lie by sending ((?:${LABELS}(?: to ${NAMES})?(?: but | and )?)+)`, (who, what) => who.lies(what)],
  [
    `send (${LABELS}) against the rules`,
    (who, labels) => all(labelsOf(labels).map((label) => who.sends((it) => it.truth && it.label === label))),
  ],
  [
    `withhold (${LABELS}) from (${NAMES})`,
    (who, labels, names) => {
      const { lanes, messages } = who.run;
      const keeps = (label, name) =>
        who.when(({ withholds }) => withholds.some(([to, it]) => lanes[to] === name && messages[it].label === label));
      return all(labelsOf(labels).flatMap((label) => itemsOf(names).map((name) => keeps(label, name))));
    },
  ],
  ["repeat “([^”]*)”", (who, label) => who.sends((it) => it.label === label && who.isRepeated(it))],
  ["(?:send|pass on) “([^”]*)”", (who, label) => who.sends((it) => it.label === label && !it.truth)],
  [`pass the request on to (${NAMES}|all replicas)`, (who, names) => who.sendsTo(names, isRequest)],
  [
    `send the unanswered request again, to (${NAMES}|all replicas)`,
    (who, names) => who.sendsTo(names, (it) => isRequest(it) && who.isRepeated(it)),
  ],
  [
    `(send the request .*) to (${NAMES}|all replicas)`,
    (who, deed, names) => who.sendsTo(names, (it) => it.deed === deed),
  ],
  [
    "have received this request before",
    (who) => {
      const requests = who.arrows.filter((it) => isRequest(it) && it.to === who.lane && it.ended && !it.is_lost);
      const isKnown = ({ text, ended }) => requests.some((it) => it.text === text && it.ended < ended);
      return who.when((_, step) => requests.some((it) => it.ended === step && isKnown(it)));
    },
  ],
  [
    "receive (.*)",
    (who, what) => {
      const hears = (label) =>
        who.when((_, step) => who.arrows.some((it) => it.ended === step && !it.is_lost && it.label === label));
      return all(labelsOf(what.replace("the request", "“request”")).map(hears));
    },
  ],
  // Any other clause is what the simulator says of a true message, perhaps for several values at once.
  [
    `(.*? )(${VALUES})( .*|)`,
    (who, head, values, tail) =>
      all(itemsOf(values).map((value) => who.sends((it) => it.deed === head + value + tail && !it.truth))),
  ],
  ["(.*)", (who, deed) => who.sends((it) => it.deed === deed && !it.truth)],
].map(([form, check]) => [new RegExp(`^${form}$`), check]);

function plural(clause) {
  return clause.replace(
    /^\w+/,
    (verb) => ({ has: "have", tries: "try", undoes: "undo" })[verb] ?? verb.replace(/(?<=ss|sh)es$|(?<!s)s$/, ""),
  );
}

/** Whether a participant does all that a text says, in this order, from a step on. */
function bearsOut(who, text, from) {
  return [...text.matchAll(/, (?:and )?|$/g)].some(({ index, 0: comma }) => {
    const clause = plural(text.slice(0, index));
    const steps = CLAUSES.flatMap(([form, check]) =>
      form.test(clause) ? check(who, ...form.exec(clause).slice(1)) : [],
    );
    const step = Math.min(...steps.filter((it) => it >= from));
    return (
      step < Infinity && (!comma || bearsOut(who, text.slice(index + comma.length), step + Number(clause === "crash")))
    );
  });
}

/** Each form of a sentence about the steps from `first` to `last`, with whether it is true. */
function sentencesAbout(run, arrows, [before, first, last]) {
  const acts = run.steps.slice(first, last + 1).flatMap((step) => step.acts);
  const sent = arrows.filter((it) => first <= it.sent && it.sent <= last && it.phase !== "routine");
  const links = (verb) => acts.filter((it) => it.kind === "link" && it.is_cut === (verb === "cut"));
  const isAccused = (name) =>
    run.steps.slice(0, last + 1).some(({ standing }) => standing.accuses.includes(run.lanes.indexOf(name)));
  const isLostTo = (name) => sent.some((it) => run.lanes[it.to] === name && it.is_lost);
  return [
    ["(\\d+) ms pass", (ms) => Math.abs(run.steps[first].at - (run.steps[before]?.at ?? 0) - 1000 * ms) <= 500],
    ["The link between (.*) is (cut|mended)", (ends, verb) => links(verb).some((it) => it.ends.join(" and ") === ends)],
    ["(\\d+) links are (cut|mended)", (count, verb) => links(verb).length === Number(count)],
    [`Nothing of that reaches (${NAMES})`, (names) => itemsOf(names).every(isLostTo)],
    ["Not all of that gets through", () => sent.some((it) => it.is_lost)],
    ["(r\\d+) is exposed, but backups act on that only when a timer fires", isAccused],
    ["(?:The simulator|[rc]\\d+): (.*)", (text) => acts.some((it) => it.text === text)],
    [
      `(?:The client )?(All replicas|${NAMES}) (.*)`,
      (names, text) => {
        const subjects = names === "All replicas" ? run.lanes.filter((it) => it[0] === "r") : itemsOf(names);
        return subjects.every((name) =>
          bearsOut(new Witness(run, arrows, run.lanes.indexOf(name), [first, last]), text, first),
        );
      },
    ],
  ];
}

/** The sentences in the captions of these rows that the run does not bear out. */
export function falseSentences({ run, rows }) {
  const arrows = run.arrows.map((arrow) => ({ ...arrow, ...run.messages[arrow.message] }));
  // Whatever the simulator has marked, it is a lie to contradict one's own proposal.
  const proposed = new Map();
  for (const arrow of arrows.filter(({ phase, truth }) => phase === "propose" && !truth)) {
    const place = String([arrow.from, arrow.kind, arrow.view, arrow.entries.at(-1)[0]]);
    if (!proposed.has(place)) proposed.set(place, arrow.value);
    if (proposed.get(place) !== arrow.value) arrow.truth = [];
  }
  return rows.flatMap(({ caption, scenes, end }, at) => {
    const forms = sentencesAbout(run, arrows, [rows[at - 1]?.end.number, scenes[0].number, end.number]);
    const isTrue = (sentence) =>
      forms.some(([form, check]) => {
        const found = new RegExp(`^${form}$`, "s").exec(sentence);
        return found && check(...found.slice(1));
      });
    const sentences = caption.replaceAll("\u00a0", " ").slice(0, -1).split(". ");
    return sentences.filter((it) => !isTrue(it)).map((it) => `step ${at + 1}: ${it}`);
  });
}
