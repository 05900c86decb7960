import { replayRows, storedKinds } from '../../releases/stored-kinds.ts'
import type { Markers } from './markers.ts'
import { clusterName } from './world.ts'

/** Returns the kinds of rows and the collections that hold content, but have no marker. */
export async function uncoveredKinds(directory: string, markers: Markers) {
  const marked = new Set<string>()
  await replayRows(directory, `${clusterName}/n1`, (kind, key, row) => {
    const items = markers.find(Buffer.concat([Buffer.from(`${key} `), row]))
    if (items.some(item => item.kind !== 'attack')) marked.add(kind)
  })
  return storedKinds().flatMap(({ name, holds }) =>
    holds === 'content' && !marked.has(name) ? name : []
  )
}
