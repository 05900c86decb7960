import { RingsetError } from '../../base/errors.ts'
import { type Field, text } from '../../base/fields.ts'

/**
 * The texts of one table. Each distinct text is written once: 0 and the text the first time, then
 * its number (1 = the first text). Node ids, addresses and versions repeat for the processes of a
 * node.
 */
export class StringPool {
  readonly #numbers = new Map<string, number>()
  readonly #texts: string[] = []

  /**
   * @param limitBytes a longer new text causes BAD_PACKET. A repeated text was checked when it was
   * first read.
   */
  text(limitBytes: number): Field<string> {
    const plain = text(limitBytes)
    return {
      ...plain,
      write: (writer, value) => {
        const number = this.#numbers.get(value)
        writer.varint(number ?? 0)
        if (number !== undefined) return
        this.#numbers.set(value, this.#numbers.size + 1)
        plain.write(writer, value)
      },
      read: reader => {
        const number = reader.varint()
        if (number === 0) this.#texts.push(plain.read(reader))
        const value = number === 0 ? this.#texts.at(-1) : this.#texts[number - 1]
        if (value === undefined) throw new RingsetError('BAD_PACKET', 'an unknown string number')
        return value
      }
    }
  }
}
