// What the Rust side gives the page, and what the page derives from that. The Rust types document the fields.

export type Phase = "request" | "propose" | "prepare" | "commit" | "reply" | "view" | "state" | "other" | "routine";

export interface Vote {
  name: string;
  subject: string;
  needs: "weak" | "strong" | "all";
  signers: number[];
}

export interface Said {
  kind: string;
  text: string;
  phase: Phase;
  label: string;
  detail: string | null;
  deed: string | null;
  purpose: string | null;
  value: string | null;
  view: number | null;
  entries: [seq: number, value: string][];
  stage: "accepted" | "prepared" | null;
  vote: Vote | null;
}

export type Act =
  | { kind: "executes"; seq: number; value: string; operations: string }
  | { kind: "tries"; seq: number; value: string }
  | { kind: "accepts" | "saves" | "installs"; seq: number }
  | { kind: "crashes" | "lies" | "releases" | "judges" }
  | { kind: "starts"; is_first: boolean }
  | { kind: "holds"; message: string | null; from: string | null; to: string | null; end: string | null }
  | { kind: "link"; ends: [string, string]; is_cut: boolean }
  | { kind: "concludes"; text: string; value: string | null }
  | { kind: "routine" | "other"; text: string };

export interface Standing {
  lies: boolean;
  is_down: boolean;
  status: [state: string, view: number, checkpoint: number] | null;
  accuses: number[];
  timers: string[];
}

export interface Step {
  lane: number | null;
  at: number;
  acts: Act[];
  rules: string[];
  decides: number[];
  counts: number[];
  withholds: [receiver: number, message: number][];
  standing: Standing;
  cause: [line: number, events: number] | null;
}

export interface Arrow {
  from: number;
  to: number;
  sent: number;
  ended: number | null;
  is_lost: boolean;
  message: number;
  truth: number[] | null;
}

export interface Run {
  protocol: string | null;
  faults: number;
  quorum: number;
  weak: number;
  attack: string | null;
  rules: Record<string, string>;
  script: string | null;
  remark: string | null;
  fingerprint: string | null;
  lanes: string[];
  liars: number[];
  steps: Step[];
  messages: Said[];
  arrows: Arrow[];
  broken: { step: number; rule: string; is_stuck: boolean; sentence: string; witnesses: number[] }[];
  captions: [step: number, text: string][];
  /** In the picture of a lesson: the quorums that the verdict rests on, and the verdict if the attack fails. */
  quorums?: { name: string; lanes: number[] }[];
  defence?: { sentence: string; witnesses: number[] } | null;
  /** In the picture of a lesson: the lane of each view's primary. */
  primaries?: number[];
}

export interface Lesson {
  id: string;
  title: string;
  text: [string, string];
  example: string | null;
  question: string;
  right: string;
  wrong: string[];
  repair?: { what: string; verdict: string } | null;
  draws_repair: boolean;
  /** Positions in the glossary. */
  terms: number[];
}

export interface AttackGroup {
  title: string;
  attacks: { name: string; title: string; tells: string; withstood: string }[];
}

export interface Catalogue {
  chapters: { title: string; introduction: string; lessons: Lesson[] }[];
  for_raft: { id: string; title: string; text: string; terms: number[] }[];
  glossary: { name: string; forms: string[]; meaning: string }[];
  protocols: { name: string; replicas: number; survives_lies: boolean; attacks: AttackGroup[] }[];
  examples: { id: string; title: string }[];
}

/** The data in the page's own file. */
export interface Embedded {
  catalogue?: Catalogue;
  /** The run that the page opens on. */
  opening?: Run;
  /** The one run of an exported run. */
  run?: Run;
  is_served?: boolean;
  has_simulator?: boolean;
  has_cluster?: boolean;
}

/** The equal votes that a participant has at some step. */
export interface Tally {
  /** One of the votes. */
  said: Said;
  vote: Vote;
  lane: number;
  step: number;
  /** Each signer, with the step in which its vote was counted. */
  signers: [lane: number, step: number][];
  need: number;
}

/** A place in a replica's log. */
export interface Slot {
  seq: number;
  value: string;
  stage: "accepted" | "prepared" | "executed";
}

/** How a participant stands after a step. */
export interface State {
  standing: Standing;
  view: number;
  /** The newest places of its log. */
  log: Slot[];
  /** The last batch that it has executed, or that a state which it has installed covers. */
  executed: number;
  /** The votes that it is counting. */
  tally: Tally | undefined;
}

/** A message as it is drawn. A message that a liar withholds is one too. */
export interface Flight {
  from: number;
  to: number;
  said: Said;
  /** What a correct sender would have said, if the message is a lie. */
  truth: Said[] | null;
  fate: "arrives" | "lost" | "delayed" | "withheld";
  sent: number;
  ended: number | null;
  /** The row that it leaves. */
  leaves: number;
  /** The row that it arrives in, or else the row after that which it leaves. */
  arrives: number;
}

/** A step, with all that follows from the steps before it. */
export interface Scene {
  number: number;
  step: Step;
  heard: Flight[];
  sent: Flight[];
  tallies: Tally[];
  /** By lanes. */
  states: State[];
  /** The links that are cut, as in `r0 r1`. */
  cuts: string[];
  /** Whether the network holds messages back. */
  isHolding: boolean;
  /** The row that shows the step, or the last row before it. */
  row: number;
}

/** All that one participant does in a row. */
export interface Box {
  lane: number;
  row: number;
  scenes: Scene[];
  heard: Flight[];
  sent: Flight[];
  tallies: Tally[];
  acts: Act[];
  rules: string[];
}

/** Steps that happen side by side: none of them receives a message that another one sends. */
export interface Row {
  number: number;
  scenes: Scene[];
  /** The last of the scenes. */
  end: Scene;
  boxes: Box[];
  caption: string;
  /** What the kinds of messages are for that appear here for the first time. */
  note: string;
}

export interface Verdict {
  kind: "safe" | "violated" | "stuck";
  sentence: string;
  row: number;
  /** The steps that show what is wrong. */
  witnesses: number[];
}

export interface View {
  number: number;
  /** The lane of its primary. */
  primary: number;
  /** Its first row. */
  row: number;
}

export interface Model {
  run: Run;
  scenes: Scene[];
  rows: Row[];
  views: View[];
  flights: Flight[];
  /** The tallies that have reached their quorum. */
  certificates: Tally[];
  /** None if nothing is wrong, and the run has not been judged. */
  verdict: Verdict | undefined;
}

export type Point = [x: number, y: number];

/** The address of a screen: the parts of its path, and its parameters. */
export interface Place {
  path: string[];
  parameters: URLSearchParams;
}
