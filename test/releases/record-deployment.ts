import { execFileSync } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { gzipSync } from 'node:zlib'

/**
 * Returns `deployment.json.gz` of a release: the configuration, units and scripts that it
 * generates, as path → text. Secrets are left out, because certificates expire.
 * @param root the folder of the built release.
 */
export function recordDeployment(root: string): Buffer {
  const folder = join(mkdtempSync(join(tmpdir(), 'ringset-deployment-')), 'deploy')
  execFileSync(process.execPath, [
    join(root, 'dist/bin/ringset.js'),
    ...['deploy', 'init', folder, '--hosts', '10.0.0.1,10.0.0.2,10.0.0.3', '--seaweedfs'],
    ...['--public-url', 'https://chat.example.com', '--acme', 'you@example.com', '--calls']
  ])
  const paths = readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter(path =>
      /^(cluster|setup)\.yaml$|^machines.10\.0\.0\.1.*\.(service|timer|sh)$/.test(path)
    )
    .map(path => [path, join(folder, path)] as const)
  const relay = join(root, 'cluster-configs/deploy/ringset-relay.service')
  const files = [...paths, [`relay/${basename(relay)}`, relay] as const].map(([name, path]) => [
    name,
    readFileSync(path, 'utf8')
  ])
  rmSync(join(folder, '..'), { recursive: true })
  return gzipSync(JSON.stringify(Object.fromEntries(files)))
}
