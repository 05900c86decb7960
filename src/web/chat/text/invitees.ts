/*
 * Reads the people whom somebody has pasted: the recipients of a mail, or rows of a spreadsheet.
 * Such text is ambiguous, so the pages show the result before they create any account.
 */

/// <reference path="./papaparse.d.ts" />
import { accountUid, splitList } from '@ringset/base/input'
import Papa from 'papaparse'
import { addressParser } from 'postal-mime'

export interface Invitee {
  /** A user name or an e-mail address, as the account will have it. */
  readonly user: string
  readonly name: string
}

export interface Invitees {
  readonly people: readonly Invitee[]
  /** The entries and rows that name nobody, such as a title. Nothing is created for them. */
  readonly skipped: readonly string[]
}

/** An entry or a row, whose `user` may be invalid. */
interface Entry extends Invitee {
  readonly text: string
}

export const inviteesMax = 200

const addressTitle =
  /^(work |primary )?e-?mail([ _-]?(address|adresse))?$|^(电子)?邮[箱件](地址)?$/i
const userTitle = /^(user([ _]?name)?|login|用户名)$/i
const nameTitles = [
  [/^((full|display|real)[ _]?)?name$|^姓名$/i],
  [/^(first|given)[ _]?name$|^vorname$/i, /^(last|family)[ _]?name$|^(surname|nachname)$/i]
]

export function inviteesOf(text: string): Invitees {
  const entries = tableEntries(text) ?? text.split(/[\r\n]+/).flatMap(listEntries)
  // A person appears once, because a second invitation would invalidate the first link.
  const people = new Map<string, Invitee>()
  const skipped: string[] = []
  for (const entry of entries) {
    const user = accountUid(entry.user)
    if (user === undefined || /@$|@.*@/.test(user)) skipped.push(entry.text)
    else people.set(user, { user, name: people.get(user)?.name || entry.name })
  }
  return { people: [...people.values()], skipped }
}

/** Reads a line such as `Hill, Hal <hal@example.org>; bob`. */
function listEntries(line: string): Entry[] {
  const items = splitList(line).flatMap(({ text }) =>
    // Spaces separate addresses too.
    text.split(/(?<=@[^\s"]{1,255})\s+(?=[^@(]*[^\s(]@)(?!<)/)
  )
  const entries: Entry[] = []
  for (const text of items) {
    const entry = entryOf(text)
    const before = entries.at(-1)?.text ?? ''
    // Mail programs write the surname first, without quotes. A user name is in lower case.
    const followsSurname =
      /^[^"@]+</.test(text) &&
      /^[^@<]*[\p{Lu}\s][^@<]*$/u.test(before) &&
      line.includes(`${before},`)
    if (followsSurname) entries.pop()
    entries.push(followsSurname ? { ...entry, name: `${before}, ${entry.name}` } : entry)
  }
  return entries
}

function entryOf(text: string): Entry {
  const [mailbox] = text.includes('@') ? addressParser(text, { flatten: true }) : []
  if (mailbox?.address) return { text, user: mailbox.address, name: mailbox.name.trim() }
  const [, name = '', user = text] = /^"?(.*?)"?\s*<(.*)>$/.exec(text) ?? []
  return { text, user: user.replace(/^"(.*)"$/, '$1'), name }
}

/** Reads rows that each describe one person. Returns undefined if the text is a list instead. */
function tableEntries(text: string): Entry[] | undefined {
  for (const delimiter of ['\t', ';', ',']) {
    const { data } = Papa.parse(text.replaceAll(/\r\n?/g, '\n'), {
      delimiter,
      skipEmptyLines: 'greedy'
    })
    const rows = data.map(row => row.map(cell => cell.trim()))
    const entries = withHeader(rows) ?? withoutHeader(rows, delimiter)
    if (entries !== undefined) return entries
  }
  return undefined
}

const rowText = (row: readonly string[]): string => row.filter(Boolean).join(', ')

function withHeader(rows: readonly string[][]): Entry[] | undefined {
  const isTitle = (cell: string): boolean => addressTitle.test(cell) || userTitle.test(cell)
  const at = rows.findIndex(row => row.some(isTitle) && !row.some(cell => cell.includes('@')))
  const titles = rows[at]
  if (titles === undefined || at === rows.length - 1) return undefined
  const columnOf = (title: RegExp): number => titles.findIndex(cell => title.test(cell))
  const userColumn = [addressTitle, userTitle].map(columnOf).find(column => column >= 0)!
  const nameColumns = nameTitles.map(all => all.map(columnOf)).findLast(([first]) => first! >= 0)
  return rows.map((row, i) => {
    const { user, name } = entryOf(i > at ? (row[userColumn] ?? '') : '')
    const given = nameColumns?.map(column => row[column] ?? '').join(' ')
    return { text: rowText(row), user, name: given?.trim() || name }
  })
}

/** Without a header, a table has its addresses in one column, beside other cells. */
function withoutHeader(rows: readonly string[][], delimiter: string): Entry[] | undefined {
  const isAddress = (cell: string): boolean => /^[^\s@<>,;]+@[^\s@<>,;]+$/.test(cell)
  const filled = rows.filter(row => row.some(cell => cell.includes('@')))
  const column = filled[0]?.findIndex(isAddress) ?? -1
  const others = filled.map(row => row.filter(cell => cell !== '' && !cell.includes('@')))
  const isTable =
    filled.every(row => row.length > 1 && row.findIndex(isAddress) === column) &&
    !filled.flat().some(cell => cell.includes('<')) &&
    others.some(cells => cells.length > 0)
  // A single line such as `ann@example.org, bob` lists two people.
  const isList = filled.length === 1 && others[0]!.every(cell => accountUid(cell) === cell)
  if (column < 0 || !isTable || (isList && delimiter !== '\t')) return undefined
  const isName = (cell: string): boolean => /\p{L}/u.test(cell) && !cell.includes('@')
  return rows.map(row => {
    const before = row.slice(0, column).filter(isName).slice(0, 2)
    const isSplit = before.every(cell => !cell.includes(' '))
    const name = (isSplit ? before.join(' ') : before[0]) || (row.find(isName) ?? '')
    return { text: rowText(row), user: isAddress(row[column] ?? '') ? row[column]! : '', name }
  })
}
