/** The types that the console's page and server exchange. */

export type { Action, Fault, Issue, LabCommand } from '../console/api/actions.ts'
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
  type RaftGroup,
  type Reads,
  type Resource,
  type Ring,
  type SettingsFacts,
  type Statistics,
  type Task,
  type Trace,
  type UserFacts,
  type Writes
} from '../console/api/console-api.ts'
