import type { ApiCalls } from '@ringset/net/rpc'
import pMap from 'p-map'
import pRetry from 'p-retry'
import type { TestCluster } from './test-cluster.ts'

/** Pass it as the `directory` section of the configuration. */
export const teamDirectory = { teamName: 'Northwind', presence: 'team' } as const

/** The full names by uid. Ann is the user whose page the tests and the screenshots show. */
export const colleagues: Readonly<Record<string, string>> = Object.fromEntries(
  `Ann Lee, Bob Okafor, Carla Fernández, Mei Chen, Noah Berg, Eve Ek, Dora Dahl, Farid Haddad,
  Maximiliane Freifrau von Hohenzollern-Sigmaringen, Venkatanarasimharajuvaripeta Subramaniam,
  Grace Mbeki, Hiro Tanaka, Ines Carvalho, Jonas Keller, Kofi Mensah, Lena Novak, Marco Rossi,
  Nadia Petrova, Omar Aziz, Priya Nair, Quentin Moreau, Rosa Jiménez, Sven Lindqvist, Tariq Malik,
  Uma Rao, Viktor Horvath, Wanjiru Kamau, Xavier Dubois, Yara Saleh, Zoe Papadopoulos, Amir Cohen,
  Beatriz Souza, Chidi Eze, Dmitri Volkov, Elif Yılmaz, Finn O’Brien, Giulia Conti, Hana Kim,
  Ivan Marić, Julia Nowak`
    .split(/,\s+/)
    .map(name => [name.split(' ')[0]!.toLowerCase(), name])
)

const uids = Object.keys(colleagues)
/** Ann has no conversation with the others. */
const peers = uids.slice(1, 28).filter(uid => uid !== 'eve')

const groups =
  `announcements, books, customer-acme-renewal-and-security-questionnaire-2026, customers,
  data, design, design-reviews, engineering, events, finance, hiring, incidents, infrastructure,
  it-help, legal, lunch, marketing, mobile, music, office-berlin, office-lisbon, onboarding, pets,
  product, project-migration-of-the-billing-system-to-the-new-platform, random, research, sales,
  security, support, travel, website, wins, zürich-team`.split(/,\s+/)

const sentences = [
  'Has anyone looked at the numbers of last week?',
  'I have put the **launch plan** into the shared folder.',
  'Thanks, that solves it.',
  'Can we move the meeting to 15:00? I am still with a customer.',
  'The build is green again. The cause was `retryMs` in the staging configuration.',
  'Two things for tomorrow:\n- review the draft\n- send the invoice',
  'Good idea. I will write it up and share it here by Friday, so that everyone can comment before we decide.',
  'Our plan for the launch is at https://example.org/plan'
]

const yearMs = 365 * 86_400_000
const source = 'lived'
const plain = {
  mentions: [],
  files: [],
  reactions: [],
  leaving: [],
  hasReplies: false,
  broadcast: false,
  pinned: false
}

/** Writes a year of history into a new group, or else into the members' direct conversation. */
async function writeYear(api: ApiCalls, at: number, members: string[], name?: string) {
  const id = `c${at}`
  const { session } = await api.importConversation({
    source,
    id,
    members,
    name,
    open: !!name && name !== 'legal'
  })
  const count = name === 'engineering' ? 400 : 12
  const startMs = Date.now() - yearMs - at * 3_600_000
  const messages = Array.from({ length: count }, (_, i) => ({
    ...plain,
    position: i + 1,
    from: members[(at + i * 7) % members.length]!,
    atMs: startMs + Math.floor(((i + 0.98) * yearMs) / count),
    text: sentences[(at + i) % sentences.length]!
  }))
  // The last part is refused until each copy has its messages.
  const finish = () => api.importMessages({ source, id, session, messages, last: true })
  await pRetry(finish, { minTimeout: 50 })
}

/**
 * Makes a team of 40 in which Ann has 60 conversations with a year of history: 34 groups, of which
 * 25 are unread, and 26 direct conversations. Eve is in none of them. All groups but `legal` are
 * open.
 */
export async function fillTeam(test: TestCluster): Promise<void> {
  const { api } = test.cluster.control
  const backend = test.logicClient()
  const inTurns = <T>(items: readonly T[], work: (item: T, at: number) => Promise<unknown>) =>
    pMap(items, work, { concurrency: 8 })
  await inTurns(uids, uid => api.updateProfile({ uid, name: colleagues[uid]!, handle: uid }))
  const members = uids.filter(uid => uid !== 'eve')
  await inTurns(groups, async (group, at) => {
    await writeYear(api, at, members.slice(0, group === 'engineering' ? 39 : 5 + at), group)
    const mentions = at % 9 === 1 ? ['ann'] : []
    const text = `${mentions.length > 0 ? '@ann ' : ''}${sentences[at % 5]}`
    for (let i = 0; at % 4 !== 0 && i <= at % 3; i++)
      await backend.append({
        uid: members[1 + i]!,
        group,
        body: i === 0 ? { text, mentions } : sentences[i]!
      })
  })
  await inTurns(peers, async (peer, at) => {
    await writeYear(api, groups.length + at, ['ann', peer])
    if (at % 7 === 0) await api.sendMessage({ from: peer, to: 'ann', text: sentences[3]! })
  })
}
