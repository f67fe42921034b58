import assert from 'node:assert/strict'
import { test } from 'node:test'
import { credentialFilter } from '../../../src/util/credentials.ts'
import { createLog, logFormats } from '../../../src/util/log.ts'
import { quoteWord } from '../../../src/util/shell-command.ts'

const hide = credentialFilter([])

test('a credential is hidden in its place, and the text around it stays', () => {
  for (const [form, ...secrets] of [
    ['via http://***@proxy:3128 failed', 'ann:pw', 'ann:a#b', 'ann:a/b?c', 'ann:a@b', 'a@b.org:pw', 'token'],
    ['all_proxy=***@proxy:3128 python', 'ann:pw'],
    ['Invalid proxy URL: ***. Check the address', 'http://ann:a b#c@proxy', 'http://ann:cut...'],
    ['https://store/a?X-Amz-Signature=***&part=1', 'abc'],
    ['https://store/a?access_token=*** failed', 'abc'],
    ['http://127.0.0.1:80/***/runs', 'ab'.repeat(16)],
    ["--dsn 'Uid=ann;Pwd=***'", 'abc'],
    ['HF_TOKEN=*** python train.py', 'hf_a'],
    ['SPLUNK_TOKEN=*** train.py', 'abc'],
    ['train.py --developer-token ***', 'abc'],
    ['config.backend_token=***', 'abc'],
    ['train.py --db-password *** --epochs 3', 'a#b'],
    ['train.py --api-key="***" --epochs 3', "a b'c"],
    [quoteWord("train.py --token '***' --epochs 3"), 'a b'],
    ["['train.py', '--token', '***']", 'abc'],
    ['{"password": "***", "user": 1}', 'a b'],
    ['Authorization: Bearer ***', 'a.b.c'],
  ] as const)
    for (const secret of secrets) assert.equal(hide(form.replace('***', secret)), form)
})

test('text without a credential stays as it is', () => {
  for (const text of [
    'train.py --max-tokens 512 --tokenizer bert --pad-token x --use-token --epochs 3',
    "eos_token='</s>' ms/token=3 tokens=9 pass=2 PWD=/home/site",
    'config.stop_token=END config.decoder_start_token=<s> --end-token x ms_per_token=slow',
    'https://registry/@scope/name?page=2 ann@example.org',
    'docker://registry:5000/image@sha256:ab',
    '{"url":"http://host:5000","recall@5":0.9}',
    'loss_token=0.31 forward_pass=12ms --two-pass 1',
  ])
    assert.equal(hide(text), text)
})

test('a credential of the command or the environment is hidden anywhere, unless it is short', () => {
  const filter = credentialFilter([
    'train.py --token madeup-one',
    'Http_Proxy=http://ann:made#uptwo@proxy',
    'A_TOKEN=1',
    'DATA=abfss://training@store/scans',
  ])
  assert.equal(filter('python training.py'), 'python training.py')
  assert.equal(filter('step 1: madeup-one, made#uptwo'), 'step 1: ***, ***')
})

test('a log hides credentials in messages and fields', () => {
  for (const format of logFormats) {
    const lines: string[] = []
    createLog({ level: 'info', format, write: (line) => lines.push(line) }).info('--token MadeUp', {
      reason: 'ftp://a:MadeUp@b',
    })
    assert.equal(lines.join().split('***').length, 3)
    assert.doesNotMatch(lines.join(), /MadeUp/)
  }
})
