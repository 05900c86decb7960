import { expect, it } from 'vitest'
import { isOnNetwork } from './repository-watch.ts'

it('a repository is off the machine only on a network file system that is mounted', () => {
  const mounts = `/dev/vda / ext4 rw 0 0
/dev/vdb /mnt/disk xfs rw 0 0
nas:/b /mnt/my\\040nas nfs4 rw 0 0
tmpfs /mnt/my\\040nas/local tmpfs rw 0 0
`
  const paths = ['/mnt/my nas', '/mnt/my nas/a', '/mnt/my nas2', '/mnt/disk/a', '/mnt/my nas/local']
  expect(paths.map(path => isOnNetwork(path, mounts))).toEqual([true, true, false, false, false])
})
