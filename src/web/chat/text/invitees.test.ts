import { expect, it } from 'vitest'
import { inviteesOf } from './invitees.ts'

const two = ['ann@x.org|Ann Lee', 'hal@x.org|Hal Hill']

it.for<[string, string[], string[]?]>([
  ['Hill, Hal <hal@x.org>', ['hal@x.org|Hill, Hal']],
  [
    'Lee, Ann <ann@x.org>; van Hill, Hal <HAL@x.org>',
    ['ann@x.org|Lee, Ann', 'hal@x.org|van Hill, Hal']
  ],
  ['bob, Hal Hill <hal@x.org>', ['bob|', 'hal@x.org|Hal Hill']],
  ['"Lee, Ann" <ann@x.org>; Bob\n\nFay <fay>, bob', ['ann@x.org|Lee, Ann', 'bob|', 'fay|Fay']],
  ['c@x.org d@x.org，mailto:e@x.org', ['c@x.org|', 'd@x.org|', 'e@x.org|']],
  ['Ann Lee <ann@x.org> Hal Hill <hal@x.org>', two],
  ['ann@x.org (Ann Lee)\nHal Hill hal@x.org', two],
  ['ann@x.org <ann@x.org>', ['ann@x.org|']],
  ['=?utf-8?Q?J=C3=BCrgen?= <j@x.org>', ['j@x.org|Jürgen']],
  ['ann@x.org, bob', ['ann@x.org|', 'bob|']],
  ['ann@x.org\nNo Address\nann@', ['ann@x.org|'], ['No Address', 'ann@']],
  ['Ann,Lee,ann@x.org,Sales\r\nHal,Hill,hal@x.org,IT\r\n', two],
  ['1;Ann Lee;Sales;ann@x.org\n2;Hal Hill;it;hal@x.org', two],
  ['ann@x.org\tAnn Lee\tsales\nHal Hill <hal@x.org>\tHal Hill\tsupport', two],
  ['Ann Lee,ann@x.org,sales\nHal Hill,Hal Hill <hal@x.org>,support', two],
  [
    'Ann Lee\tann@x.org\tsales\nBob\tb@x.org; c@x.org\tsupport\nEve\tnone\tlegal',
    [two[0]!],
    ['Bob, b@x.org; c@x.org, support', 'Eve, none, legal']
  ],
  [
    'Ann Lee,ann@x.org,sales\nBob,"b@x.org, c@x.org",support',
    [two[0]!],
    ['Bob, b@x.org, c@x.org, support']
  ],
  ['c@x.org\td@x.org', ['c@x.org|', 'd@x.org|']],
  ...['Mail', 'mail', 'E-Mail-Adressen', 'Emails:', 'Teilnehmer'].map(
    (title): [string, string[], string[]] => [`${title}\nbo@x.org`, ['bo@x.org|'], [title]]
  ),
  ['Mail', [], ['Mail']],
  ['bob\nann@x.org', ['bob|', 'ann@x.org|']],
  ...['1. ', '12) ', '(3) ', '- ', '* ', '• ', '- [ ] ', 'To: ', '1.\t'].map(
    (marker): [string, string[]] => [`${marker}bo@x.org`, ['bo@x.org|']]
  ),
  ['1.bo@x.org', ['1.bo@x.org|']],
  ['Dr. bo@x.org', ['bo@x.org|Dr.']],
  ['bo@x.org.\nann@x..org', ['bo@x.org|'], ['ann@x..org']],
  ["'Ann Lee' <ann@x.org>; “Hal Hill” <hal@x.org>", two],
  ["'c@x.org'; \"'Ann Lee'\" <ann@x.org>", ['c@x.org|', two[0]!]],
  ["Pat O'Neil <o'neil@x.org>", ["o'neil@x.org|Pat O'Neil"]],
  ['\ufeff"Name";"Mail"\r\n"Ann Lee";"ann@x.org"\r\n;\r\n', [two[0]!], ['Name, Mail']],
  ['Ann Lee,ann@x.org,sales', ['ann@x.org|Ann Lee']],
  ['Email\nann@x.org', ['ann@x.org|'], ['Email']],
  ['username,name\nann,Ann Lee', ['ann|Ann Lee'], ['username, name']],
  ['Wer,Adresse\nAnn Lee,ann@x.org\nHal Hill,hal@x.org', two, ['Wer, Adresse']],
  [
    'Staff 2027\n\nManager;Last name;First name;E-Mail\nb@x.org;Lee;Ann;ann@x.org\n;"Hill";Hal;hal@x.org\n;Ek;Eve;',
    two,
    ['Staff 2027', 'Manager, Last name, First name, E-Mail', 'Ek, Eve']
  ]
])('reads %j', ([text, people, skipped = []]) => {
  const read = inviteesOf(text)
  expect(read.people.map(({ user, name }) => `${user}|${name}`)).toEqual(people)
  expect(read.skipped).toEqual(skipped)
})

it.for<[string, string[]]>([
  ['Manager email,Employee email\nboss@x.org,ann@x.org', ['Manager email', 'Employee email']],
  ['Chef;Wer;Adresse\nboss@x.org;Ann;ann@x.org\nboss@x.org;Ann;ann@x.org', ['Chef', 'Adresse']],
  ['boss@x.org\tAnn Lee\tann@x.org', ['1: boss@x.org', '3: ann@x.org']]
])('asks which column of %j names the people', ([text, columns]) => {
  expect(inviteesOf(text)).toMatchObject({ people: [], columns })
  expect(inviteesOf(text, columns[1])).toMatchObject({ people: [{ user: 'ann@x.org' }], columns })
})

it('keeps the rows that were not invited, under their header', () => {
  const [header, odd] = ['Name\tEmail\tTeam\n', 'Bob\tb@x.org c@x.org\tsupport\n']
  const read = inviteesOf(`${header}Ann\tann@x.org\tsales\n${odd}`)
  expect(read.hasOddRows).toBe(true)
  expect(read.without(new Set(['ann@x.org']))).toBe(header + odd)
  expect(inviteesOf(header + odd).people).toEqual([])
  expect(inviteesOf(`${header}Ann\tann@x.org`).without(new Set(['ann@x.org']))).toBe('')
})

it('never takes the other cells of a table for people', () => {
  expect(inviteesOf('ann\tsales\nbob\tsupport')).toMatchObject({
    people: [],
    columns: ['1: ann', '2: sales']
  })
  const left = inviteesOf('Ann,ann@x.org,sales\neve,none,legal').without(new Set(['ann@x.org']))
  expect([left, inviteesOf(left).people]).toEqual(['eve\tnone\tlegal\n', []])
})
