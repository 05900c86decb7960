/** The interface between the server of the web console and its page. */

export {
  type ApiKeyFacts,
  apiAction,
  type Checked,
  type Choices,
  type ClusterNode,
  consoleHeader,
  type DiskOutlook,
  type Gateway,
  type Greeting,
  type Group,
  type History,
  type Incident,
  type Issued,
  type LabState,
  type ListedGuest,
  type ListedPerson,
  type Member,
  type Overview,
  type Person,
  type Plan,
  type Reads,
  type Resource,
  type Ring,
  type SettingsFacts,
  type Statistics,
  type Task,
  type Trace,
  type UserFacts,
  type Writes
} from './console-api.ts'
export type { Action, Fault, Issue, LabOrder } from './orders.ts'
