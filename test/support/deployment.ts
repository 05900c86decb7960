import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createAuthority, issueCertificate } from '@ringset/control/authority'
import { initDeployment, pathsOf } from '@ringset/operations/deploy'
import { onTestFinished } from 'vitest'
import type { InitOptions } from '../../src/operations/deploy/deploy.ts'

/** The folder of a deployment on 10.0.0.1 and the next addresses, until the test ends. */
export async function testDeployment(machines: number, options: Partial<InitOptions> = {}) {
  const directory = mkdtempSync(join(tmpdir(), 'ringset-deploy-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const hosts = Array.from({ length: machines }, (_, i) => `10.0.0.${i + 1}`)
  const publicUrl = 'https://chat.example.com'
  await initDeployment({ directory, hosts, publicUrl, name: 'c', sets: machines, ...options })
  const read = (path: string) => readFileSync(join(directory, path), 'utf8')
  return { directory, read, paths: pathsOf(directory) }
}

/** A certificate for chat.example.com, valid since yesterday, and its key. */
export async function publicPem(daysLeft: number): Promise<string> {
  const subject = { role: 'node', name: 'public', hosts: ['chat.example.com'] } as const
  const { certificate, key } = await issueCertificate(await createAuthority(), subject, daysLeft)
  return certificate + key
}
