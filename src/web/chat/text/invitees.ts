/*
 * Reads the people whom somebody has pasted: the recipients of a mail, or rows of a spreadsheet.
 * Such text is ambiguous, so the pages show the result before they create any account.
 */

/// <reference path="./papaparse.d.ts" />
import { accountUid, isMistypedAddress, splitList, unquoted } from '@ringset/base/input'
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
  /** True if one of them has an address, so that somebody would be left out. */
  readonly hasOddRows: boolean
  /** The columns of a table that may name the people. Nobody is read until one is chosen. */
  readonly columns: readonly string[]
  /** The text that remains to be corrected after these users have been invited. */
  without(invited: ReadonlySet<string>): string
}

/** An entry or a row, whose `user` may be invalid. */
interface Entry extends Invitee {
  readonly text: string
  /** The row with tabs, so that it stays a table when it is read alone. */
  readonly line?: string
  readonly isTitle?: boolean
}

interface Table {
  readonly rows: readonly string[][]
  /** The index of the header, or -1. */
  readonly headerAt: number
  /** The columns that may name the people. */
  readonly choices: readonly number[]
  nameIn(row: readonly string[], column: number): string
}

export const inviteesMax = 200

const addressTitle =
  /^(work |primary )?(e-?)?mails?([ _-]?(address(es)?|adressen?))?:?$|^(电子)?邮[箱件](地址)?$|^(courriel|correo)$/i
/** A title such as `Manager email`, whose column may have the addresses of other people. */
const otherAddressTitle = /mail|邮[箱件]/i
const userTitle = /^(user([ _]?name)?|login|用户名)$/i
const nameTitles = [
  [/^((full|display|real)[ _]?)?name$|^姓名$/i],
  [/^(first|given)[ _]?name$|^vorname$/i, /^(last|family)[ _]?name$|^(surname|nachname)$/i]
]
/** What begins a line of a numbered or bulleted list, or of a mail's header. */
const lineMarker =
  /^\s*(?:(?:\(?\d{1,3}[.)]|[-*+–>]|\[[ x]?\])\s+|\d{1,3}、|[•·◦▪]|(?:to|b?cc):\s)+/i

/** @param column the one of `Invitees.columns` that the user has chosen. */
export function inviteesOf(text: string, column?: string): Invitees {
  const { entries, columns } = tableEntries(text, column) ?? { entries: listOf(text), columns: [] }
  // A person appears once, because a second invitation would invalidate the first link.
  const people = new Map<string, Invitee>()
  const skipped: Entry[] = []
  for (const entry of entries) {
    const user = userOf(entry)
    if (user === undefined) skipped.push(entry)
    else people.set(user, { user, name: people.get(user)?.name || entry.name })
  }
  return {
    people: [...people.values()],
    skipped: skipped.map(entry => entry.text),
    hasOddRows: skipped.some(entry => entry.text.includes('@')),
    columns,
    without(invited) {
      const left = entries.filter(entry => !invited.has(userOf(entry) ?? ''))
      if (left.every(entry => entry.isTitle)) return ''
      return left.map(entry => `${entry.line ?? entry.text}\n`).join('')
    }
  }
}

function userOf({ user, isTitle }: Entry): string | undefined {
  return isTitle || isMistypedAddress(user) ? undefined : accountUid(user)
}

/** Reads lines that each list one or more people. */
function listOf(text: string): Entry[] {
  const lines = text.split(/[\r\n]+/).map(line => listEntries(line.replace(lineMarker, '')))
  const [first, ...rest] = lines.filter(line => line.length > 0)
  const entries = rest.flat()
  if (first?.length !== 1) return lines.flat()
  const word = first[0]!.text
  // A user name is in lower case, so a capitalized word above addresses is their title.
  const isAboveAddresses = entries.length > 0 && entries.every(({ user }) => user.includes('@'))
  const isTitle =
    addressTitle.test(word) ||
    (userTitle.test(word) && entries.length > 0) ||
    (isAboveAddresses && /^\p{Lu}[^@<]*$/u.test(word))
  return [{ ...first[0]!, isTitle }, ...entries]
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
    entries.push(
      followsSurname
        ? { ...entry, text: `${before}, ${text}`, name: `${before}, ${entry.name}` }
        : entry
    )
  }
  return entries
}

const bare = (text: string): string => unquoted(text.trim()) ?? text.trim()

function entryOf(text: string): Entry {
  // Mail programs put single quotes around an address, and a sentence ends with a full stop.
  const written = bare(text).includes('<') ? text : bare(text.replace(/(?<=@\S+)\.$/, ''))
  const [mailbox] = text.includes('@') ? addressParser(written, { flatten: true }) : []
  if (mailbox?.address) {
    // The parser joins an abbreviation to the address that follows it: `Dr. bo@example.org`.
    const [, before, address] = /^([^@<"]*\.)\s+([^\s<>]+@[^\s<>]+)$/.exec(written) ?? []
    return { text, user: bare(address ?? mailbox.address), name: bare(before ?? mailbox.name) }
  }
  const [, name = '', user = text] = /^(.*?)\s*<(.*)>$/.exec(text) ?? []
  return { text, user: bare(user), name: bare(name) }
}

/** Reads rows that each describe one person. Returns undefined if the text is a list instead. */
function tableEntries(text: string, chosen: string | undefined) {
  for (const delimiter of ['\t', ';', ',']) {
    const { data } = Papa.parse(text.replaceAll(/\r\n?/g, '\n'), {
      delimiter,
      skipEmptyLines: 'greedy'
    })
    const rows = data.map(row => row.map(cell => cell.trim()))
    const table = withHeader(rows) ?? withoutHeader(rows, delimiter)
    if (table === undefined) continue
    const { headerAt, choices } = table
    // A column without a title is named by its number and its first value.
    const labels = choices.map(
      column =>
        rows[headerAt]?.[column] || `${column + 1}: ${rows.find(row => row[column])![column]}`
    )
    const column = choices[choices.length === 1 ? 0 : labels.indexOf(chosen ?? '')]
    const entries = column === undefined ? [] : rowEntries(table, column)
    return { entries, columns: choices.length > 1 ? labels : [] }
  }
  return undefined
}

function rowEntries({ rows, headerAt, nameIn }: Table, column: number): Entry[] {
  const quoted = (cell: string): string =>
    /^"|[\n\t]/.test(cell) ? `"${cell.replaceAll('"', '""')}"` : cell
  const hasAddresses = rows.some(row => row[column]?.includes('@'))
  return rows.map((row, i) => {
    const [entry, other] = listEntries(row[column] ?? '')
    // In a column of addresses, a word such as `none` is no user name.
    const isPerson = entry && !other && (!hasAddresses || entry.user.includes('@'))
    return {
      text: row.filter(Boolean).join(', '),
      line: row.map(quoted).join('\t'),
      isTitle: i <= headerAt,
      user: isPerson ? entry.user : '',
      name: nameIn(row, column) || (entry?.name ?? '')
    }
  })
}

const hasAddress = (row: readonly string[]): boolean => row.some(cell => cell.includes('@'))

/** The columns in which at least half of the rows with an address have one. */
function addressColumns(rows: readonly string[][]): number[] {
  const filled = rows.filter(hasAddress)
  const width = Math.max(0, ...filled.map(row => row.length))
  return Array.from({ length: width }, (_, column) => column).filter(
    column => 2 * filled.filter(row => row[column]?.includes('@')).length >= filled.length
  )
}

function withHeader(rows: readonly string[][]): Table | undefined {
  const isHeader = (row: readonly string[], title: RegExp): boolean =>
    row.length > 1 && !hasAddress(row) && row.some(cell => title.test(cell))
  const firstAddressAt = rows.findIndex(hasAddress)
  const headerAt = rows.findIndex(
    (row, i) =>
      isHeader(row, addressTitle) ||
      isHeader(row, userTitle) ||
      (i === firstAddressAt - 1 && isHeader(row, otherAddressTitle))
  )
  const titles = rows[headerAt]
  if (titles === undefined || headerAt === rows.length - 1) return undefined
  const body = rows.slice(headerAt + 1)
  const titled = (title: RegExp): number[] =>
    titles.flatMap((cell, i) => (title.test(cell) && body.some(row => row[i]) ? i : []))
  const addressed = titles.flatMap((_, i) => (body.some(row => row[i]?.includes('@')) ? i : []))
  const own = titled(addressTitle)
  const choices = own.length > 0 ? own : [...new Set([...titled(userTitle), ...addressed])]
  const nameColumns = nameTitles
    .map(all => all.map(title => titled(title)[0] ?? -1))
    .findLast(([first]) => first! >= 0)
  return {
    rows,
    headerAt,
    choices: choices.length > 0 ? choices : [titles.length],
    nameIn: row =>
      (nameColumns ?? [])
        .map(column => row[column] ?? '')
        .join(' ')
        .trim()
  }
}

/** Without a known header, a table has its addresses in a column, beside other cells. */
function withoutHeader(rows: readonly string[][], delimiter: string): Table | undefined {
  const isAddress = (cell = ''): boolean => /^[^\s@<>,;]+@[^\s@<>,;]+$/.test(cell)
  const filled = rows.filter(hasAddress)
  if (filled.length === 0) return delimiter === '\t' ? withoutAddresses(rows) : undefined
  const choices = addressColumns(rows)
  const others = filled.flat().filter(cell => cell !== '' && !cell.includes('@'))
  const wide = filled.filter(row => row.length > 1)
  // Tabs come only from tables. Commas and semicolons also separate the entries of a list.
  const isTable =
    delimiter === '\t'
      ? wide.length > 0 && (others.length > 0 || wide.length > 1)
      : wide.length === filled.length &&
        others.length > 0 &&
        choices.some(
          column => 2 * filled.filter(row => isAddress(row[column])).length >= filled.length
        ) &&
        // A single line such as `ann@example.org, bob` lists two people.
        (filled.length > 1 ||
          (others.some(cell => accountUid(cell) !== cell) && !filled[0]!.join().includes('<')))
  if (!isTable) return undefined
  const isName = (cell: string): boolean => /\p{L}/u.test(cell) && !cell.includes('@')
  const above = rows.findIndex(hasAddress) - 1
  return {
    rows,
    headerAt: above === 0 && rows[0]!.length > 1 && rows[0]!.every(Boolean) ? 0 : -1,
    choices: choices.length > 0 ? choices : [filled[0]!.findIndex(cell => cell.includes('@'))],
    nameIn(row, column) {
      if (row[column]?.includes('<')) return ''
      const before = row.slice(0, column).filter(isName).slice(0, 2)
      const isSplit = before.every(cell => !cell.includes(' '))
      return (isSplit ? before.join(' ') : before[0]) || (row.find(isName) ?? '')
    }
  }
}

/** Any column of such a table may have the user names. */
function withoutAddresses(rows: readonly string[][]): Table | undefined {
  const choices = [...new Set(rows.flatMap(row => row.flatMap((cell, i) => (cell ? i : []))))]
  if (rows.every(row => row.filter(Boolean).length < 2)) return undefined
  return { rows, headerAt: -1, choices: choices.sort((a, b) => a - b), nameIn: () => '' }
}
