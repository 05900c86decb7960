import { t } from '../../language/language.ts'
import type { OpenRoom } from '../../model/open-room.ts'

export function roomStatus({ snapshot }: OpenRoom): string {
  const { state, listeners } = snapshot.value
  if (state === 'joined') return t.room.listeners(Math.max(1, listeners))
  return state === 'joining' ? t.room.entering : t.room.outside
}
