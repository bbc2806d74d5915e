// SPDX-License-Identifier: Apache-2.0
//
// Short names for the API's types, which tests/ui/run generates from deploy/openapi.yaml. null is unknown, never zero.
import type {components} from '../node_modules/.cache/openapi.d.ts';

type Schemas = components['schemas'];
type Responses = components['responses'];
type Item<List extends unknown[] | undefined> = NonNullable<List>[number];
type With<T, Key extends keyof T> = T & Required<Pick<T, Key>>;
/** Plain keyof gives `string` for a schema with additionalProperties. */
type NamedKey<T> = keyof {[Key in keyof T as string extends Key ? never : Key]: T[Key]};
/** A list whose response has members of its own beside the items. */
type ListOf<Kind extends Exclude<keyof Responses, 'Problem'>, T> = Omit<Responses[Kind]['content']['application/json'], 'items'> &
  Many<T>;

export type One<T> = Omit<Schemas['ItemEnvelope'], 'item'> & {item: T};
export type Many<T> = Omit<Schemas['ListEnvelope'], 'items'> & {items: T[]};
export type Time = Schemas['Time'];
export type ProblemDetails = Schemas['ProblemDetails'];

// Sessions and people
export type Session = Schemas['Session'];
export type Role = Session['role'];
export type Route = Schemas['Route'];
export type LoginProvider = Schemas['LoginProvider'];
export type LoginRedirect = Schemas['LoginRedirect'];
export type Person = Schemas['Person'];

// The overview
export type Overview = Schemas['Overview'];
export type Subject = NamedKey<Overview['versions']>;
export type Problem = Schemas['Problem'];
export type Alert = Schemas['Alert'];
export type Alerts = Schemas['Alerts'];
export type AlertChange = Schemas['AlertChange'];
export type Happening = Schemas['Event'];
export type Trend = Schemas['Trend'];
export type Series = Item<Trend['series']>;
export type Search = Schemas['Search'];
/** The UI adds nodes and drills to what gtmd has found. */
export type Found = Omit<Item<Search['found']>, 'kind'> & {kind: string};

// Traffic and health
export type Health = Schemas['HealthWord'];
export type Region = Schemas['Region'];
export type Measured = NonNullable<Region['measured']>;
export type Diversion = Schemas['Diversion'];
export type Admin = Schemas['Admin'];
export type OrderChange = Schemas['AdminChange'];
export type Pool = Schemas['Pool'];
export type Endpoint = Schemas['Endpoint'];
export type Resolved = NonNullable<Endpoint['resolved']>;
export type Vantage = Schemas['Vantage'];
export type Votes = Schemas['Votes'];
export type VoteList = ListOf<'VoteList', Votes>;
export type Vote = Item<Votes['votes']>;
export type Name = Schemas['Name'];
export type FollowedPolicy = With<Schemas['Policy'], 'followed_by'>; // of /policies?followed=true
/** say/explain.ts replaces some of gtmd's reasons by more precise ones. */
export type Stop = Omit<Item<Schemas['Explain']['route']>, 'why'> & {why: string | null};
export type Explanation = Omit<Schemas['Explain'], 'route'> & {route: Stop[]};
export type Reach = NonNullable<Explanation['verdict']>;
export type Signed = NonNullable<Explanation['dnssec']>;

// Zones
export type Zone = Schemas['Zone'];
export type DnsRecord = Schemas['Record'];
export type RecordList = ListOf<'RecordList', DnsRecord>;
export type KeysBrief = Schemas['ZoneKeys'];
// The response for one zone requires these members, but the generator ignores a `required` that stands alone in an allOf.
export type Keys = With<KeysBrief, 'keys' | 'ds' | 'parent' | 'nodes'>;
export type Key = Item<KeysBrief['keys']>;
export type KeysNode = Item<KeysBrief['nodes']>;

// Databases and operations
export type Group = Schemas['Group'];
export type GroupGlance = Item<Overview['groups']>;
export type Member = Schemas['Member'];
export type Lag = Schemas['GroupLag'];
export type Delay = Schemas['Delay'];
export type Undo = Schemas['Undo'];
export type Kv = Schemas['KvGroup'];
export type KvMember = Item<Kv['members']>;
export type Plan = Schemas['GroupPlan'];
export type Gate = Schemas['Gate'];
export type Operation = Schemas['Operation'];
export type OperationChange = Schemas['OperationChange'];
export type Unreadable = Schemas['UnreadableOperation'];
export type Step = Schemas['Step'];
export type WayOut = Schemas['WayOut'];

// Drills
export type Drill = Schemas['Drill'];
export type DrillRun = Schemas['DrillRun'];
export type Outcome = NonNullable<Schemas['DrillOutcome']>;
export type Slot = Schemas['DrillSlot'];
export type Report = Schemas['DrillReport'];
export type Check = Item<Report['checks']>;
export type Measure = Item<Report['measures']>;
export type Note = Schemas['DrillNote'];

// Capacity
export type Capacity = Schemas['Capacity'];
export type Fit = Capacity['fit'];
export type Service = Schemas['CapacityService'];
export type Unit = Service['unit'];
export type Site = Schemas['CapacitySite'];
export type Loss = Schemas['CapacityLoss'];
export type Simulation = Schemas['CapacitySimulation'];
export type Run = Schemas['CapacityRun'];
export type Stage = Schemas['CapacityStage'];
export type Tier = Stage['room'];
export type StageSite = Schemas['CapacityStageSite'];
export type Fleet = Schemas['Fleet'];
export type FleetRegion = Schemas['FleetRegion'];
export type FleetChange = Schemas['FleetChange'];
export type Cost = Schemas['FleetCost'];
export type Forecast = Schemas['DemandForecast'];
export type Days = NonNullable<Forecast['ceiling' | 'survive']>;
export type Promises = Schemas['CapacityPromise'];
export type Offer = Schemas['Promise'];
export type Receipt = Schemas['Receipt'];
export type Fates = Schemas['Fates'];
export type Fate = Schemas['Fate'];
export type FateWord = Fate['verdict'];

// Hosts and nodes
export type Host = Schemas['Host'];
export type ClusterNode = Schemas['ClusterNode'];
export type NodeList = ListOf<'NodeList', ClusterNode>;
export type Store = Schemas['ClusterStatus']['store'];
export type EtcdMember = Item<Store['endpoints']>;
export type Certificate = Schemas['CertificateExpiry'];

// The configuration and the audit log
export type Intent = Schemas['IntentRevision'];
export type Revision = Schemas['IntentSummary'];
export type Diff = Schemas['IntentDiff'];
export type IntentChange = Schemas['IntentChange'];
export type Rollout = Schemas['Rollout'];
export type NoRollout = Schemas['NoRollout'];
export type RolloutStep = Item<Rollout['steps']>;
export type Kept = NonNullable<Schemas['Status']['kept']>;
export type KeptWord = Item<Kept['intents']>['state'];
export type Entry = Schemas['AuditEntry'];
export type Chain = Schemas['AuditCheck'];
