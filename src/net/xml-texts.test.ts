import { expect, it } from 'vitest'
import { xmlTexts } from './xml-texts.ts'

it.each([
  ['<L><K>R&amp;D/a</K><K>&#34;b&#x27;&lt;</K></L>', ['R&D/a', `"b'<`]],
  ['<?xml version="1.0"?>\n<s3:L xmlns:s3="x">\n <s3:K a="1">a</s3:K></s3:L>', ['a']],
  ['<L><K><![CDATA[a<b]]></K><K/><!-- <K>no</K> --></L>', ['a<b', '']],
  ['<L><Other><K>no</K></Other></L>', []],
  ['Bad Gateway', []]
])('reads %s', (document, texts) => {
  expect(xmlTexts(Buffer.from(document))('L/K')).toEqual(texts)
})
