/** Version of the program, as in package.json (checked by a test). */
export const version = '2.2.0'
