import { execSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { launchProgram } from '../browser.ts'
import { programPath } from '../programs.ts'
import { fakeDevices } from './callers.ts'

/**
 * A browser in a network namespace that reaches this one, including its loopback, but no other.
 * Only for `test/media`.
 * @param number selects its subnet.
 */
export async function browserAtHome(folder: string, number: number) {
  const holder = spawn('unshare', ['--net', 'sh', '-c', 'echo; exec cat'])
  await once(holder.stdout, 'data')
  const inside = `nsenter --net --target ${holder.pid}`
  const subnet = `10.77.${number}`
  const routesLoopback = `sh -c 'echo 1 >/proc/sys/net/ipv4/conf/all/route_localnet'`
  execSync(`set -e
    echo 0 >/proc/sys/net/ipv4/ip_forward
    ip link add home${number} up type veth peer name eth0 netns ${holder.pid}
    ip address add ${subnet}.1/24 dev home${number}
    ${routesLoopback}
    ${inside} ${routesLoopback}
    ${inside} ip link set lo up
    ${inside} ip address flush dev lo
    ${inside} ip link set eth0 up`)
  const takeAddress = (host: number): void =>
    void execSync(`${inside} sh -ec 'ip address flush dev eth0
      ip address add ${subnet}.${host}/24 dev eth0; ip route add default via ${subnet}.1'`)
  takeAddress(2)
  const script = join(folder, `browser-${number}`)
  writeFileSync(script, `#!/bin/sh\nexec ${inside} ${programPath('Chromium')} "$@"\n`, {
    mode: 0o755
  })
  return { browser: await launchProgram(script, fakeDevices), takeAddress }
}
