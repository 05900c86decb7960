import { z } from 'zod'
import { name } from '../history.ts'

const count = z.int().min(0)
const position = z.int().min(1)

/** Describes a group message. Every observer must report the same values. */
const entry = z.object({
  msgid: position,
  /** `hidden`: a placeholder, which stands for any message. */
  kind: z.enum(['content', 'event', 'break', 'hidden', 'other']),
  from: z.string().max(1_024).default(''),
  /** Identifies a request within the group. */
  id: name.optional(),
  mentions: z.array(name).optional(),
  /** For a reply: its root, and whether the main timeline shows it too. */
  thread: position.optional(),
  broadcast: z.boolean().optional(),
  /** Set for content that does not move the read cursor of its sender. */
  deferred: z.boolean().optional(),
  /** For a recall: the msgid of its target. */
  recalls: position.optional(),
  /**
   * The action of an event. `history`, `joining` and `reading` are present only if the event sets
   * them.
   */
  action: name.optional(),
  uids: z.array(name).optional(),
  owner: z.string().max(1_024).optional(),
  history: z.enum(['joined', 'all']).optional(),
  joining: z.enum(['closed', 'approval', 'open']).optional(),
  reading: z.enum(['members', 'anyone']).optional(),
  /** For a break: the last msgid before it that is not lost. */
  after: count.optional()
})
export type GroupEntry = z.infer<typeof entry>

/** The values of the observations about groups: see docs/reference/history-format.md. */
export const groupValues = {
  'group.device': z.object({ uid: name, device: name, passive: z.boolean().optional() }),
  'group.guest': z.object({ uid: name }),
  'group.result': z.object({
    uid: name,
    id: name.optional(),
    msgid: count,
    uids: z.array(name).optional()
  }),
  'group.message': z.object({ uid: name, device: name.optional(), entry }),
  'group.summary': z.object({
    uid: name,
    device: name,
    /** False if the summary has arrived but has not been delivered. */
    delivered: z.boolean(),
    after: count,
    msgid: position,
    covers: z.enum(['activity', 'listed', 'unlisted']),
    counted: z.array(position)
  }),
  'group.thread': z.object({
    uid: name,
    root: position,
    latest: position,
    replies: z.array(position),
    count: count.optional(),
    following: z.boolean(),
    readTo: count,
    unread: count,
    readMin: count,
    readMax: count,
    mainMin: count.optional(),
    mainMax: count.optional()
  }),
  'group.state': z.object({
    uid: name,
    latest: position.optional(),
    readTo: count,
    unread: count,
    mentions: count,
    readMin: count,
    readMax: count,
    threadsMax: z.record(z.string(), count).optional()
  })
}
export type GroupValue<F extends keyof typeof groupValues> = z.infer<(typeof groupValues)[F]>
