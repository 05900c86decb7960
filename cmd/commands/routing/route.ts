import type { ResponseOf } from '@ringset/control/interface'
import { type HandlerRoute, handlerRoutes, handlerViews } from '@ringset/control/status'
import { type ClusterOptions, withCluster, withControl } from '@ringset/operations/cli'
import { CanaryOperator } from '@ringset/operations/operators'
import { clean, exitCodes, paint, print, printJson, tableLines } from '@ringset/operations/terminal'
import type { Command } from 'commander'

/**
 * @command route: show the routing table, and the set and gateways of a user
 * @order 80
 */

/**
 * @command route user: show which set serves a user, and why (the default)
 * @order 10
 * @isDefault
 * @json route user: `{uid, slot, slotCount, slotEpoch, set, why, tenant, pinnedTo, pinnedBy,
 * tenantPinned, movingTo, version, rule, logics: [{id, node, version}], asRuled, leader, online:
 * [{deviceId, class, transfer, connId, sinceMs}], epoch}`
 */
export function configureRoute(command: Command): void {
  command.argument('<uid>', 'uid of the user')
  withCluster(command, 'ringset route user ann')
  command.action((uid: string, options: ClusterOptions) => route(uid, options))
}

async function route(uid: string, options: ClusterOptions): Promise<void> {
  const { answer, isRuleOfHandlers } = await withControl(options, async control => {
    const found = await control.any(({ calls }) => calls.route({ uid }))
    const sample = await control.sample()
    const rules = found.version === '' ? [] : (await new CanaryOperator(control).list()).rules
    const hasVersion = ({ version }: { version: string }) => version === found.version
    return {
      answer: { ...found, handlers: handlerRoutes(sample, found) },
      isRuleOfHandlers:
        rules.find(hasVersion)?.logics.length === 0 && handlerViews(sample).some(hasVersion)
    }
  })
  if (answer.unavailable) process.exitCode = exitCodes.degraded
  if (options.json) printJson(answer)
  else {
    describe(answer, isRuleOfHandlers)
    describeHandlers(answer.handlers)
  }
}

function describeHandlers(routes: readonly HandlerRoute[]): void {
  if (routes.length === 0) return
  const rows = routes.map(({ name, version, instance, rule, avoided }) => [
    name,
    clean(version),
    clean((instance || 'any') + avoided.map(one => `; ${one.instance} is ${one.state}`).join('')),
    rule === '' ? 'no rule' : `the rule for ${rule}`
  ])
  for (const line of ['', ...tableLines(['handler', 'version', 'instance', 'by'], rows)])
    print(line)
  for (const { name, pausedForMs } of routes.filter(one => one.pausedForMs > 0)) {
    const reason = "instances disconnected while processing this user's requests"
    print(paint(`paused at ${name} for ${Math.ceil(pausedForMs / 1_000)} s: ${reason}`, 'yellow'))
  }
}

function describe(answer: ResponseOf<'route'>, isRuleOfHandlers: boolean): void {
  const { uid, slot, slotCount, slotEpoch, set, why, leader, online, epoch } = answer
  print(`${paint(uid, 'bold')} lives in set ${paint(set, 'bold')}: ${why}`)
  print(
    `slot ${slot} of ${slotCount} (slot epoch ${slotEpoch}, table epoch ${epoch}), leader ${leader || 'not known yet'}`
  )
  print(servedText(answer, isRuleOfHandlers))
  const rows = online.map(device => [
    device.deviceId,
    device.class,
    device.transfer,
    device.connId,
    new Date(device.sinceMs).toISOString()
  ])
  const head = ['device', 'class', 'transfer', 'connection', 'since']
  const absence = answer.unavailable ? `set ${set} is down: the devices are unknown` : 'offline'
  for (const line of rows.length === 0 ? [absence] : tableLines(head, rows)) print(line)
}

function servedText(
  { version, rule, logics, asRuled }: ResponseOf<'route'>,
  isRuleOfHandlers: boolean
): string {
  const names = logics.map(logic => `${logic.id} (${logic.version})`).join(', ')
  const served = `logic services: ${names || 'none is up'}`
  if (isRuleOfHandlers) return served
  if (version !== '') {
    const missing = asRuled ? '' : ', but no logic service of that version is up'
    return `${served}; the rule for ${rule} selects version ${version}${missing}`
  }
  return asRuled
    ? served
    : `${served}; only logic services that rules reserve for other users are up`
}
