import type { StreamInfo } from '@nats-io/jetstream'

/**
 * The minimum deduplication window. An exporter retries a batch within this time, unless NATS is
 * down for longer.
 */
const duplicateWindowMinMs = 60_000

/** Returns the reason why a stream would refuse all events, or acknowledge and drop them. */
export function streamFault({ config, state }: StreamInfo): string | undefined {
  if (config.sealed) return 'is sealed'
  if (config.no_ack) return 'has no_ack, so it does not acknowledge messages'
  const drops = config.retention === 'interest' && state.consumer_count === 0
  return drops ? 'has the retention `interest` and no consumer, so it drops all events' : undefined
}

/** Why a stream would refuse, lose or duplicate some events. */
export function streamProblem(
  { config, state }: StreamInfo,
  subjects: readonly string[],
  sizeBytes: number
): string | undefined {
  const lacking = subjects.find(
    subject => !config.subjects?.some(filter => matches(filter, subject))
  )
  if (lacking !== undefined) return `lacks the subject ${lacking}`
  const exceeds = (value: number, limit: number): boolean => limit > 0 && value > limit
  if (exceeds(sizeBytes, config.max_msg_size)) return `needs a max_msg_size of ${sizeBytes} bytes`
  const isFull =
    exceeds(state.messages + 1, config.max_msgs) ||
    exceeds(state.bytes + sizeBytes, config.max_bytes)
  if (isFull && config.discard === 'new') return 'is full'
  if (config.storage === 'memory' && config.num_replicas < 2)
    return 'is stored only in memory on one server'
  const isShort = (config.duplicate_window ?? 0) < duplicateWindowMinMs * 1e6
  return isShort ? `needs a duplicate_window of ${duplicateWindowMinMs / 1_000} s` : undefined
}

function matches(filter: string, subject: string): boolean {
  const wanted = filter.split('.')
  const tokens = subject.split('.')
  const hasLength =
    wanted.at(-1) === '>' ? tokens.length >= wanted.length : tokens.length === wanted.length
  return hasLength && wanted.every((token, i) => ['*', '>', tokens[i]].includes(token))
}
