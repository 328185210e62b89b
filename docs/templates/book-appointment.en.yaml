# The template "Book an appointment", which docs/guides/ivr/ivr-templates.md describes.
# Replace the lookup's URL and the queue `support` with your own.
kind: Flow
name: book-appointment
title: Book an appointment
agent-request: { queue: support }
steps:
  - set: { language: en }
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
  en: Thank you for calling.
---
kind: Prompt
name: book-appointment-ask-name
text:
  en: I can book an appointment for you. What is your name?
---
kind: Prompt
name: book-appointment-ask-day
text:
  en: Which day would you like to come?
---
kind: Prompt
name: book-appointment-day-keys
text:
  en: "You can also enter four digits: two for the day, and two for the month. Then press the hash key."
---
kind: Prompt
name: book-appointment-ask-time
text:
  en: At what time?
---
kind: Prompt
name: book-appointment-time-keys
text:
  en: You can also enter the time as four digits. For half past two in the afternoon, press one, four, three, zero.
---
kind: Prompt
name: book-appointment-booking-failed
text:
  en: I could not confirm your appointment. An agent will help you.
---
kind: Prompt
name: book-appointment-booked
text:
  en: Your appointment is booked.
---
kind: Prompt
name: book-appointment-farewell
text:
  en: Goodbye.
---
kind: Prompt
name: book-appointment-time-taken
text:
  en: I am sorry, that time is taken. Please choose another, or ask for an agent.
