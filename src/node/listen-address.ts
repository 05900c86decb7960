import { lookup } from 'node:dns/promises'
import { isIP } from 'node:net'
import { isLoopback, RingsetError } from '@ringset/base'
import type { NodeConfig } from '@ringset/control/config'

/**
 * Throws CONFIG_INVALID if the node would listen on loopback although its `host` is a name that
 * other machines use. Debian maps the name of each machine to 127.0.1.1.
 */
export async function refuseHiddenLoopback({ id, host, listenHost }: NodeConfig): Promise<void> {
  if (listenHost !== undefined || isIP(host) !== 0 || /(^|\.)localhost$/.test(host)) return
  // An unresolvable hostname is reported when the port is opened.
  const found = await lookup(host).catch(() => undefined)
  if (found === undefined || !isLoopback(found.address)) return
  const text = `on this machine, ${host} resolves to ${found.address}, where other machines cannot reach node ${id}: set its \`listenHost\` to an address of the machine or to 0.0.0.0, or correct /etc/hosts`
  throw new RingsetError('CONFIG_INVALID', text, { host, address: found.address })
}
