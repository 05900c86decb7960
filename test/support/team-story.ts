import type { Browser } from '@ringset/tools/playwright.ts'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { hangTimeoutMs } from './hang-timeout.ts'
import { type Person, visit } from './page-person.ts'
import { startTeamCluster, teamPassword } from './team.ts'
import { type TestCluster, threeNodes } from './test-cluster.ts'

/**
 * An end-to-end scenario for a team, starting from its first administrator's link. No other step
 * uses a shell or the API.
 */
class TeamStory {
  readonly problems: string[] = []
  browser!: Browser
  test!: TestCluster
  url = ''
  ann!: Person
  /** Bob, Cid, Dora, Eve and Mei. */
  people: Person[] = []
  /** Ann's console tab. */
  admin!: Person

  open(link: string): Promise<Person> {
    return visit(this.browser, link, this.problems, { permissions: ['notifications'] })
  }

  /** What each person sees, to explain a failure. */
  async screens(): Promise<string> {
    const screens = this.people.map(async ({ page }, i) => {
      const [text = ''] = await page.locator('body').allInnerTexts()
      return `Person ${i + 1} at ${page.url()}: ${text.replace(/\s*\n\s*/g, ' | ')}`
    })
    return (await Promise.all(screens)).join('\n')
  }

  async choosePassword(person: Person): Promise<Person> {
    await submit(person, 'Save and sign in', {
      'New password': teamPassword,
      'Confirm password': teamPassword
    })
    await person.page.locator('.messenger').waitFor()
    return person
  }
}

export async function submit(
  person: Person,
  button: string,
  fields: Record<string, string>
): Promise<void> {
  for (const [label, text] of Object.entries(fields))
    await person.page.getByLabel(label, { exact: true }).fill(text)
  await person.choose(button)
}

export const shownValue = ({ page }: Person, label: string) =>
  page.getByLabel(label, { exact: true }).inputValue()
export const follow = ({ page }: Person, name: string) =>
  page.getByRole('link', { name, exact: true }).click()
export const shows = ({ page }: Person, text: string | RegExp) =>
  page.getByText(text).first().waitFor()

const ticked = ({ page }: Person, step: string) =>
  page.locator('.first-steps li', { hasText: step }).getByRole('img', { name: 'done' }).waitFor()

/** Clicks *Save and sign in*. The request to `path` takes effect, but its response is lost. */
async function loseAnswer(person: Person, path: string): Promise<void> {
  await person.page.route(`**/v1/${path}`, route => route.fetch().then(() => route.abort()), {
    times: 1
  })
  await submit(person, 'Save and sign in', {
    'New password': teamPassword,
    'Confirm password': teamPassword
  })
  await shows(person, 'The request timed out.')
}

/** With RINGSET_PICTURES: saves both widths and themes, and checks the accessibility. */
export async function inspect(person: Person, name: string): Promise<void> {
  if (!process.env.RINGSET_PICTURES) return
  for (const width of [390, 1280]) {
    await person.page.setViewportSize({ width, height: 800 })
    await person.picture(`team-${name}`)
  }
  expect.soft(await person.violations(), name).toEqual([])
}

/** The entry point has a node of its own, so that any leader can be killed. */
const layout: typeof threeNodes = config => {
  const nodes = threeNodes(config)
  const spare = config.nodes.find(node =>
    nodes.every(({ peerPort }) => peerPort !== node.peerPort)
  )!
  const { roles } = nodes[0]!
  return [
    ...nodes,
    {
      ...spare,
      id: 'web',
      roles: roles.splice(
        roles.findIndex(({ role }) => role === 'entry'),
        1
      )
    }
  ]
}

/** Declares the tests of the story. Each depends on the ones before it. */
export function teamStory(launch: () => Promise<Browser>): TeamStory {
  const story = new TeamStory()
  beforeAll(async () => {
    story.browser = await launch()
    Object.assign(
      story,
      await startTeamCluster(layout, { outbound: { allowedNetworks: ['127.0.0.1'] } })
    )
  })
  afterAll(() => Promise.all([story.browser?.close(), story.test?.close()]))
  const step = (name: string, run: (story: TeamStory) => Promise<void>) =>
    it(name, { timeout: hangTimeoutMs(180_000) }, async ({ onTestFailed }) => {
      onTestFailed(async () => console.log(await story.screens()))
      await run(story)
      expect(story.problems).toEqual([])
    })
  step('the first administrator finds a new team, and names it', setUp)
  step('five people join by personal links and a team link', invite)
  step('they find an open group', findRaftGroup)
  step('they discuss in a thread while its leader is killed', discuss)
  step('a file is found by its name', findFile)
  step('one is deactivated, and his group passes on', deactivate)
  return story
}

async function setUp(story: TeamStory): Promise<void> {
  const { code } = await story.test.cluster.control.api.inviteAccount({
    uid: 'ann',
    name: 'Ann Lee',
    role: 'administrator'
  })
  const ann = await story.choosePassword(await story.open(`${story.url}/#invitation=${code}`))
  await shows(ann, 'Do you want to be notified')
  await ann.listed(/general/).waitFor()
  await shows(ann, 'Ann’s team')
  await inspect(ann, 'first-screen')
  await ann.choose('No, thanks')
  await ann.choose('Name your team')
  await submit(ann, 'Save', { Name: 'Acme' })
  await ticked(ann, 'Name your team')
  await ann.listed(/general/).click()
  await ann.write('Welcome')
  await ann.message('Welcome').waitFor()
  await ann.page.reload()
  await ann.page.getByRole('heading', { name: 'Acme' }).waitFor()
  const admin = await story.open(`${story.url}/console/#groups`)
  await admin.page.locator('[name=user]').fill('ann')
  await submit(admin, 'Sign in', { Password: teamPassword })
  await follow(admin, 'general')
  await shows(admin, 'Remove from default groups')
  expect(await ann.page.getByText('Do you want to be notified').count()).toBe(0)
  Object.assign(story, { ann, admin })
}

async function createGroup(person: Person, name: string, joining: string): Promise<void> {
  await person.page.locator('.finder button').click()
  await person.choose('New group')
  await person.page.getByLabel('Who can join').selectOption(joining)
  await person.dialog.getByLabel('Name', { exact: true }).fill(name)
  await person.dialog.locator('[type=submit]').click()
  await person.page.getByRole('main', { name }).waitFor()
}

async function invite(story: TeamStory): Promise<void> {
  const { ann, admin, people } = story
  const field = 'Email addresses or usernames'
  await ann.choose('Invite people')
  await ann.page.getByLabel(field).fill('Name;Email\nHill, Hal;Hal@example.org\nNo Address;')
  const preview = ann.page.getByRole('region', { name: '1 person will be invited' })
  await preview.getByText('hal@example.org Hill, Hal').waitFor()
  await preview.getByText('left out: No Address').waitFor()
  await ann.page.getByLabel(field).fill('Manager email,Employee email\nboss@x.org,eve@x.org')
  await ann.page.getByLabel('Which column').selectOption('Employee email')
  await preview.getByText('eve@x.org', { exact: true }).waitFor()
  await submit(ann, 'Invite', {
    [field]: 'Bob Berg <bob@example.com>, cid@example.com\nDora Dahl <dora>; ann'
  })
  await shows(ann, 'This name already has an account')
  await submit(ann, 'Create team link', { 'Maximum uses': '1' })
  const teamLink = await shownValue(ann, 'Team link')
  const links = await Promise.all(
    ['bob@example.com', 'cid@example.com', 'dora'].map(user => shownValue(ann, user))
  )
  await inspect(ann, 'invite')
  await ann.choose('Close')
  await ticked(ann, 'Invite people')
  await follow(admin, 'People')
  await admin.choose('Invite people')
  await submit(admin, 'Invite', { [field]: 'Eve Ek <eve@example.com>' })
  links.push(await shownValue(admin, 'eve@example.com'))
  await admin.choose('Close')
  for (const link of links) {
    const person = await story.open(link)
    if (link === links[1]) {
      await person.page.getByLabel('Full name').fill('Cid Cruz')
      await inspect(person, 'invitation')
      await loseAnswer(person, 'invitation/accept')
    }
    people.push(await story.choosePassword(person))
  }
  await shows(people[1]!, 'Cid Cruz')
  const mei = await story.open(teamLink)
  await mei.page.getByLabel('Full name').fill('陈美玲')
  await mei.page.getByLabel('Username').fill('mei')
  await inspect(mei, 'join')
  await loseAnswer(mei, 'team-link/join')
  people.push(await story.choosePassword(mei))
  for (const person of people) await person.listed(/general/).waitFor()
  await mei.listed(/general/).click()
  await mei.message('Welcome').waitFor()
  await shows(mei, /^You, .* and 2 others joined$/)
  await inspect(mei, 'joins')
  await mei.go('ann')
  await mei.sees('online')
}

async function findRaftGroup({ people: [bob, ...others] }: TeamStory): Promise<void> {
  await createGroup(bob!, 'Design', 'open')
  for (const person of others) {
    await person.choose('Browse groups')
    await person.page.getByLabel('Search public groups').fill('des')
    // The button moves when the search result replaces the whole list, and a click could miss it.
    await expect
      .poll(() => person.dialog.locator('.team-row b').allInnerTexts())
      .toEqual(['Design'])
    if (person === others[0]) await inspect(person, 'groups')
    await person.choose('Join Design')
    await person.page.getByRole('main', { name: 'Design' }).waitFor()
  }
  await bob!.write('Which colour?')
}

async function discuss({ test, people }: TeamStory): Promise<void> {
  const writers = people.slice(0, 3)
  for (const person of writers) {
    await person.act('Which colour?', 'Reply in thread')
    await person.sees('Also send to group')
  }
  const [bob, cid, dora, eve] = people
  await cid!.write('Green')
  await bob!.message('Green').waitFor()
  await Promise.all([test.killLeader(await test.setOf('Design')), dora!.write('Blue')])
  await bob!.act('Green', 'React with 🎉')
  await bob!.write('Both')
  await cid!.page.getByRole('button', { name: '🎉 1' }).waitFor()
  for (const person of writers) {
    for (const text of ['Green', 'Blue', 'Both']) await person.message(text).waitFor()
  }
  await inspect(cid!, 'thread')
  await eve!.sees('3 replies')
  expect(await eve!.message('Green').count()).toBe(0)
}

async function findFile({ people }: TeamStory): Promise<void> {
  const [eve, mei] = people.slice(3)
  const file = {
    name: 'Homepage-mockups.txt',
    mimeType: 'text/plain',
    buffer: Buffer.from('a draft')
  }
  await eve!.page.locator('[type=file]').setInputFiles(file)
  await eve!.write('As promised')
  await mei!.message('As promised').waitFor()
  await mei!.choose('Search messages')
  await mei!.view.getByRole('searchbox').fill('mockup')
  await mei!.page.keyboard.press('Enter')
  await mei!.view.getByText('1 message').waitFor()
  await mei!.choose('Close')
}

async function deactivate({ admin, people: [bob, cid] }: TeamStory): Promise<void> {
  await admin.choose('Deactivate Bob Berg', 'Confirm')
  await shows(admin, /Cid Cruz \(@cid\) now owns Design/)
  await shows(bob!, 'has been deactivated')
  await shows(admin, /^Reactivate$/)
  await inspect(admin, 'people')
  await cid!.page.reload()
  // The open thread has the message too.
  await cid!.message('Which colour?').first().waitFor()
  await cid!.sees('(deactivated)')
  await inspect(cid!, 'label')
}
