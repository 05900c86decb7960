import { describe, expect, it } from 'vitest'
import { ConversationGraph } from './conversation-graph.ts'

function distinctPairs({ starters, partners }: ConversationGraph): number {
  const pairs = Array.from(starters, (one, i) => [one, partners[i]!].sort())
  return new Set(pairs.filter(([a, b]) => a !== b).map(pair => pair.join())).size
}

describe('the conversations of a population', () => {
  it.each([
    [2_000, 20_000],
    [101, 5_050],
    [50, 7]
  ])('of %i users are exactly %i different pairs', (users, conversations) => {
    const graph = new ConversationGraph({ users, conversations, online: users })
    expect([graph.conversations, distinctPairs(graph)]).toEqual([conversations, conversations])
  })

  it('are skewed, also among the users who are online', () => {
    const graph = new ConversationGraph({ users: 20_000, conversations: 200_000, online: 2_000 })
    const counts = graph.onlineCounts()
    expect(counts.at(-1)).toBeGreaterThan(20 * counts[1_000]!)
    expect(graph.onlineConversations().length).toBeGreaterThan(15_000)
  })

  it.each([4, 5, 400])('can be %i for each user who is online', conversationsEach => {
    const graph = new ConversationGraph({ conversationsEach, online: 30 })
    expect(new Set(graph.onlineCounts())).toEqual(new Set([conversationsEach]))
    expect(distinctPairs(graph)).toBe(graph.conversations)
  })

  it('are refused if the users are too few', () => {
    const shape = { users: 10, conversations: 41, online: 10 }
    expect(() => new ConversationGraph(shape)).toThrow('at most 40')
  })
})
