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
  ['ann@x.org\tAnn Lee\tboss@x.org\nhal@x.org\tHal Hill\tboss@x.org', two],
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
