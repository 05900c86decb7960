/** The HTTP entry point for users. */

export { ChoiceRules } from '../entry/choice-rules.ts'
export { type EntryExtension, startEntryServer } from '../entry/entry-server.ts'
export { chooseGateways, type RankedGateway } from '../entry/gateway-choice.ts'
export { GatewayLoads } from '../entry/gateway-loads.ts'
export { refuseForeignHosts } from '../entry/known-hosts.ts'
