/**
 * The check with which the program and the SDK refuse an older Node. Node parses and links a whole
 * graph of ES modules before it runs any of them. So the files in the graph of the check must use
 * only the syntax of `checkedSyntax`, and must not import built-in modules.
 */
import { shippedNode } from './shipped-node.ts'

/** A bundler target that Node 18 parses. Newer syntax, such as `using`, is translated. */
export const checkedSyntax = 'es2022'

/**
 * The code of the check. Bun and Deno pass, because the Node version that they report says little
 * about their features.
 *
 * @param refusal the statements that report the variable `message`.
 */
export function nodeCheck(refusal: string): string {
  return `if (parseInt(process.versions.node, 10) < ${shippedNode} && !process.versions.bun && !process.versions.deno) {
  const message = 'ringset needs Node.js ${shippedNode} or newer, but this is ' + process.version + '.'
  ${refusal}
}
`
}
