// The fields that the pages read from the messages in proto/cordboard/v1. A test checks each field against the .proto files. 64-bit
// integers are strings where JavaScript would round them.

export interface Session {
  name: string;
  tenant: string;
  title: string;
  role: string;
  team: string;
  until_ms: number;
  phone?: PhoneLogin | null;
  breaks: string[];
  results: string[];
  zone: string;
  queues: Record<string, string>;
}

export interface PhoneLogin {
  user: string;
  password: string;
  ice_servers?: IceServer[];
}

export interface IceServer {
  urls: string[];
  username: string;
  credential: string;
}

export interface LogInList {
  providers: ProviderInfo[];
}

export interface ProviderInfo {
  title: string;
}

export interface BegunLogIn {
  url: string;
}

export interface DeskNews {
  whole: boolean;
  at_ms: number;
  agents: DeskAgent[];
  agents_gone: string[];
  queues: DeskQueue[];
  queues_gone: string[];
  calls: DeskCall[];
  calls_gone: string[];
  messages: MessageInfo[];
  messages_gone: number[];
  notices?: DeskNotices | null;
}

export interface DeskNotices {
  notices: DeskNotice[];
}

export interface DeskNotice {
  by: string;
  title: string;
  text: string;
  at_ms: number;
  until_ms: number;
}

export interface ScreenLink {
  name: string;
  token: string;
}

export interface Contact {
  ended_ms: number;
  agent: string;
  agent_title: string;
  queue: string;
  outcome: string;
  result: string;
  note: string;
}

export interface ApplyReply {
  version: number;
  changes: DocumentChange[];
  errors: DocumentError[];
  warnings: DocumentError[];
}

export interface DocumentChange {
  action: string;
  kind: string;
  name: string;
  fields: FieldChange[];
}

export interface FieldChange {
  field: string;
  before: string;
  after: string;
}

export interface DocumentError {
  line: number;
  field: string;
  message: string;
  allowed: string;
  document: string;
}

export interface ConfigVersion {
  number: number;
  at_ms: number;
  by: string;
  note: string;
}

export interface DeskAgent {
  name: string;
  title: string;
  team: string;
  state: string;
  reason: string;
  since_ms: number;
  until_ms: number;
  calls: string[];
  queues: string[];
  answered: number;
  reachable: boolean;
}

export interface DeskQueue {
  closed_until_ms: number;
  name: string;
  title: string;
  waiting: number;
  offered: number;
  talking: number;
  longest_since_ms: number;
  agents_ready: number;
  agents_logged_in: number;
  open: boolean;
  callbacks: number;
  came: number;
  answered: number;
  abandoned: number;
  service_level: number;
  answered_in_time: number;
  service_level_calls: number;
  overdue_at_ms: number[];
  estimate_ms: number;
}

export interface DeskCall {
  call: string;
  state: string;
  number: string;
  number_title: string;
  caller: string;
  caller_title: string;
  region: string;
  queue: string;
  agent: string;
  since_ms: number;
  waits_since_ms: number;
  talks_since_ms: number;
  priority: number;
  kept: string[];
  steps: string[];
  held: string;
  callback: boolean;
  calling: string;
  monitors: MonitorInfo[];
}

export interface MonitorInfo {
  supervisor: string;
  mode: string;
}

export interface Disposition {
  call: string;
  result: string;
  note: string;
}

export interface MessageInfo {
  id: number;
  queue: string;
  agent: string;
  caller: string;
  left_ms: number;
  length_ms: number;
  state: string;
  by: string;
}

export interface ScheduleInfo {
  name: string;
  title: string;
  open: boolean;
  because: string;
  until_ms: number;
  closed_until_ms: number;
}

export interface SoundPiece {
  data: string;
}

export interface CallInfo {
  call: string;
  number: string;
  caller: string;
  queue: string;
  agent: string;
  ended_ms: number;
  waited_ms: number;
  outcome: string;
}

export interface PromptRow {
  name: string;
  language: string;
  sound: string;
  is_made: boolean;
  fault: string;
}

export interface Tally {
  name: string;
  step: number;
  count: number;
  ms: number;
  gave_up: number;
  keys: KeyTally[];
}

export interface KeyTally {
  key: string;
  count: number;
}

export interface SoundKept {
  sound: string;
}
