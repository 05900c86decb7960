import { register } from 'node:module'

// Only the nodes of a drill are broken, not the drill itself.
const [, , command, verb] = process.argv
if (command === 'node' && verb === 'run') register('./hooks.js', import.meta.url)
