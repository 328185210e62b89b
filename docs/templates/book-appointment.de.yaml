# The template "Book an appointment", which docs/guides/ivr/ivr-templates.md describes.
# Replace the lookup's URL and the queue `support` with your own.
kind: Flow
name: book-appointment
title: Book an appointment
agent-request: { queue: support }
steps:
  - set: { language: de }
  - say: book-appointment-welcome
  - ask: book-appointment-ask-name
    keep: name
    type: text
    tries: 2
  - label: day
    ask: book-appointment-ask-day
    keep: day
    type: date
    dates: future
    keypad-prompt: book-appointment-day-keys
    otherwise: { jump: agent }
  - ask: book-appointment-ask-time
    keep: time
    type: time
    keypad-prompt: book-appointment-time-keys
    otherwise: { jump: agent }
  - http-lookup: https://calendar.example.com/appointments
    method: POST
    send: { caller: caller, name: name, day: day, time: time }
    keep: { status: status }
    within: 5s
    otherwise: { jump: failed }
  - when: { kept: { status: booked } }
    jump: booked
  - when: { kept: { status: taken } }
    jump: taken
  - label: failed
    say: book-appointment-booking-failed
  - label: agent
    queue: support
  - hang-up: { prompt: too-many }
  - label: booked
    say: [ book-appointment-booked, { date: day }, { time: time } ]
  - hang-up: { prompt: book-appointment-farewell }
  - label: taken
    say: book-appointment-time-taken
  - jump: day
---
kind: Prompt
name: book-appointment-welcome
text:
  de: Vielen Dank für Ihren Anruf.
---
kind: Prompt
name: book-appointment-ask-name
text:
  de: Ich kann einen Termin für Sie buchen. Wie ist Ihr Name?
---
kind: Prompt
name: book-appointment-ask-day
text:
  de: An welchem Tag möchten Sie kommen?
---
kind: Prompt
name: book-appointment-day-keys
text:
  de: "Sie können auch vier Ziffern eingeben: zwei für den Tag und zwei für den Monat. Drücken Sie danach die Raute-Taste."
---
kind: Prompt
name: book-appointment-ask-time
text:
  de: Um wie viel Uhr?
---
kind: Prompt
name: book-appointment-time-keys
text:
  de: Sie können die Uhrzeit auch mit vier Ziffern eingeben. Für vierzehn Uhr dreißig drücken Sie eins, vier, drei, null.
---
kind: Prompt
name: book-appointment-booking-failed
text:
  de: Ich konnte Ihren Termin nicht bestätigen. Ein Mitarbeiter hilft Ihnen weiter.
---
kind: Prompt
name: book-appointment-booked
text:
  de: Ihr Termin ist gebucht.
---
kind: Prompt
name: book-appointment-farewell
text:
  de: Auf Wiederhören.
---
kind: Prompt
name: book-appointment-time-taken
text:
  de: Dieser Termin ist leider vergeben. Wählen Sie bitte einen anderen, oder fragen Sie nach einem Mitarbeiter.
