import type { DrainProgress } from '@ringset/operations/operators'

export function drainProgressText({ left, total, held }: DrainProgress): string {
  const why = held ? ', waiting: no other gateway in the set accepts clients' : ''
  return `${left} of ${total} connections left${why}`
}
