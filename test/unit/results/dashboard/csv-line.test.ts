import assert from 'node:assert/strict'
import { test } from 'node:test'
import { csvLine } from '../../../../src/results/dashboard/csv.ts'

test('text that a spreadsheet would run gets an apostrophe', () => {
  assert.equal(
    csvLine(['=1+1', '+A1', '-2+3', '@SUM(A1)', ' =1', '＝1']),
    "'=1+1,'+A1,'-2+3,'@SUM(A1),' =1,'＝1",
  )
  assert.equal(csvLine(['\t=1', 'a;=1', '=f("a",1)']), `\t'=1,a;'=1,"'=f(""a"",1)"`)
})

test('numbers, signs and ordinary text stay as they are', () => {
  assert.equal(csvLine([-1.5, '-1', '+', 'ER+', 'a=b', '', '<script>']), '-1.5,-1,+,ER+,a=b,,<script>')
})
