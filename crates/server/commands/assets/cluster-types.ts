// What synod says about a real cluster. Any text and any number of a replica may be a lie.

/** The answer to `GET /cluster`. Times are seconds since the command began. */
export interface ClusterReport {
  /** If this is set, the report says nothing about the cluster. */
  lacks_secret?: true;
  now: number;
  /** How long a silent replica may delay the next sample. */
  delay_seconds_max: number;
  /** Null until the replicas have been asked once. */
  overview: Overview | null;
  history: Sample[];
  /** `LatestChanges` in the server's `audit/log/latest.rs`. Null before the first sample. */
  changes: { state: "not-recorded" | "denied" | "unknown" | "known"; rows?: string[][] } | null;
  demo?: { attacks: AttackGroup[]; faults: Faults | null };
}

/** `Figures` in the server's `status/overview.rs`, and their time. */
export interface Sample {
  at: number;
  tolerates: number;
  rate: number | null;
  latency_ms: number | null;
  lag: number | null;
}

/** `Overview` in the server's `status/overview.rs`. */
export interface Overview {
  /** `Verdict` in the server's `status/verdict.rs`. */
  verdict: { urgency: Urgency; headline: string; summary: string; remedy: string | null };
  /** As `synod status --json` prints it. */
  status: {
    writes: "ordered" | "after-view-change" | "stopped";
    /** Wrong answers and accusations then blame nobody, because the liars can outvote the others. */
    too_many_faulty: boolean;
    tolerates: number;
    needed: number;
    view: number;
    quota?: Space;
    budgets: { client: string; live: Space | null; history: Space }[] | null;
    level?: number;
    epoch: number;
    epoch_age_seconds: number | null;
    proved_faulty: { replica: number; evidence: string }[];
    replicas: ReplicaWord[];
  };
  protocol: string;
  survives_lies: boolean;
  faults: number;
  vouchers: number;
  executed: number;
  warnings: { text: string; trust: "vouched" | "claimed"; urgency: Urgency }[];
  untold: string[];
  has_unordered_reads: boolean;
  operators: string[];
  rules: string[];
  decisions: { state: "not-joint" | "unknown" | "own" | "all"; matters?: Matter[] };
  culprit_commands: string[];
  measured: "read" | "round-trip";
  members: Member[];
}

/** How soon a finding needs the operators. */
export type Urgency = "outage" | "fault" | "attention" | "advice" | "none";

/** A line of the status table. */
export interface ReplicaWord {
  replica: number;
  address: string;
  version?: string;
  takes_part: boolean;
  primary: boolean;
  accused_by: number[];
  /** How many questions of this client it has answered wrongly. */
  wrong_answers: number;
  /** Why it did not answer; then the fields below are missing. */
  unreachable?: string;
  view?: number;
  sequence?: number;
  lag?: number;
  usage?: { peers: number[]; operations_per_second: number | null };
  fetched?: { entries: number; total: number };
}

/** What the assessment concludes about a replica. */
export interface Member {
  operator: string;
  state: string;
  reaches: number[];
  round_trip_ms: number | null;
  is_under_repair: boolean;
  proof: string | null;
}

/** What the demo has done to its replicas. */
export interface Faults {
  can_cut: boolean;
  replicas: { runs: boolean; lie: string | null; is_apart: boolean }[];
}

/** Lies of one kind that the demo offers. */
export interface AttackGroup {
  title: string;
  attacks: { name: string; title: string; tells: string }[];
}

/** The class of the demo's buttons. */
export type DemoControls = new (
  secret: string,
  attacks: AttackGroup[],
  replicas: number,
) => { element: HTMLElement; show(faults: Faults): void };

/** The quota, or a budget. */
export interface Space {
  used_bytes: number;
  bytes: number;
  full_in_seconds?: number | null;
}

/** `Matter` in the server's `status/decisions.rs`. */
export type Matter =
  | { kind: "proposal"; proposal: Proposal; vote: string | null }
  | { kind: "suspended"; client: string; by: string; resume: string; revoke: string }
  | { kind: "spent"; operator: string; renew: string };

/** As `synod vote --json` prints it. */
export interface Proposal {
  number: number;
  proposer: string;
  action: string;
  votes: { operator: string; expires: string }[];
  votes_needed: number;
}
