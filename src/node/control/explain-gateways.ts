import { clientSchemes, RingsetError } from '@ringset/base'
import type { RequestOf, ResponseOf } from '@ringset/control/interface'
import { checkUid } from '@ringset/protocol'
import {
  ChoiceRules,
  chooseGateways,
  type GatewayLoads,
  type RankedGateway
} from '@ringset/services/entry'
import type { NodeParts } from '../node-parts.ts'

/** Explains which gateways an entry point chooses for a client. Throws BAD_UID, NO_TABLE, USAGE. */
export async function explainGateways(
  { config, keeper }: Pick<NodeParts, 'config' | 'keeper'>,
  loads: GatewayLoads,
  question: RequestOf<'explainGateways'>
): Promise<ResponseOf<'explainGateways'>> {
  checkUid(question.uid)
  const schemes = clientSchemes.filter(scheme => question.schemes.includes(scheme))
  if (schemes.length === 0 || schemes.length < question.schemes.length) {
    throw new RingsetError('USAGE', `the valid schemes are ${clientSchemes.join(', ')}`)
  }
  await loads.refresh(question.uid)
  const inputs = { rules: new ChoiceRules(config), loads }
  const choice = chooseGateways(keeper.view(), inputs, { ...question, schemes })
  const { set, pool, tenant = '', rule = '', network = '', zone = '' } = choice
  const listed = (gateways: readonly RankedGateway[]) =>
    gateways.map(({ load, addresses, ...gateway }) => {
      return { ...gateway, addresses: [...addresses], connections: 0, capacity: 0, ...load }
    })
  const gateways = listed(choice.gateways)
  const fallbacks = listed(choice.fallbacks)
  return { set, pool, tenant, rule, network, zone, gateways, fallbacks, relays: [...choice.relays] }
}
