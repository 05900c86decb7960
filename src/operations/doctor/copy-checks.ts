import { type ClusterConfig, type DataFolder, readPlacement } from '@ringset/control/config'
import type { Finding } from '@ringset/control/health'
import { fail, ok } from './finding.ts'

/** Reports node directories on this machine that were copied or moved. */
export function copiedFolders(folder: DataFolder, { nodes }: ClusterConfig): Finding[] {
  return nodes.flatMap(({ id }) => {
    const path = folder.placementFile(id)
    const record = readPlacement(path)
    if (record?.copyReason !== undefined) {
      const text = `node ${id} does not start, because its data is a copy: ${record.copyReason}`
      const remedy = `for a second cluster use ringset backup create and ringset restore --trial; if the original is gone permanently, remove \`copyReason\` from ${path}`
      return [fail('copies', text, remedy)]
    }
    if (record?.movedFrom === undefined) return []
    return [ok('copies', `node ${id} has moved from ${record.movedFrom} to ${record.address}`)]
  })
}
