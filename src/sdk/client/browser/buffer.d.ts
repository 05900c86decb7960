/**
 * The code that is shared with servers calls its bytes `Buffer`. In browsers they are a plain
 * `Uint8Array`: this declaration makes the compiler refuse all other members of the Node class.
 */
interface Buffer extends Uint8Array {}
