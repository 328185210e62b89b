// Tests how Quick find reads phone numbers, call IDs and names.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { asCallId, matchesWords, significantDigits } from '../../nodes/desk/pages/quick-find/search-text.ts';

test('every format of a phone number is found in its E.164 form', () => {
  for (const typed of ['+49 30 555-00', '030 / 555 00', '0049 (30) 55500', '+49 (0)30 55500', '55500']) {
    assert.ok('+493055500'.includes(significantDigits(typed) ?? 'no number'), typed);
  }
});

test('names and very short numbers are not phone numbers', () => {
  for (const typed of ['Team 123', '12', '007', '+', '']) assert.equal(significantDigits(typed), undefined, typed);
});

test('a call ID has sixteen hexadecimal digits in either case', () => {
  assert.equal(asCallId('00AB34cd56ef7890'), '00ab34cd56ef7890');
  assert.equal(asCallId('00ab34cd56ef789'), undefined);
});

test('each word must occur in one of the names', () => {
  assert.ok(matchesWords('ПОДДЕРЖ support', 'support', 'Служба поддержки'));
  assert.ok(!matchesWords('support north', 'support', 'Customer Service'));
});

test('names are found without their accents', () => {
  assert.ok(matchesWords('jurgen gross Emile yilmaz soren петр', 'Jürgen Groß', 'Émile Yılmaz', 'Søren', 'Пётр'));
  assert.ok(matchesWords('MÜLLER', 'Muller') && !matchesWords('miller', 'Müller'));
});
