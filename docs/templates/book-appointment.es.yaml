# The template "Book an appointment", which docs/guides/ivr/ivr-templates.md describes.
# Replace the lookup's URL and the queue `support` with your own.
kind: Flow
name: book-appointment
title: Book an appointment
agent-request: { queue: support }
steps:
  - set: { language: es }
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
  es: Gracias por llamar.
---
kind: Prompt
name: book-appointment-ask-name
text:
  es: Puedo reservarle una cita. ¿Cuál es su nombre?
---
kind: Prompt
name: book-appointment-ask-day
text:
  es: ¿Qué día desea venir?
---
kind: Prompt
name: book-appointment-day-keys
text:
  es: "También puede marcar cuatro dígitos: dos para el día y dos para el mes. Después, pulse la tecla almohadilla o numeral."
---
kind: Prompt
name: book-appointment-ask-time
text:
  es: ¿A qué hora?
---
kind: Prompt
name: book-appointment-time-keys
text:
  es: También puede marcar la hora con cuatro dígitos. Para las dos y media de la tarde, pulse uno, cuatro, tres, cero.
---
kind: Prompt
name: book-appointment-booking-failed
text:
  es: No pude confirmar su cita. Un agente le atenderá.
---
kind: Prompt
name: book-appointment-booked
text:
  es: Su cita está reservada.
---
kind: Prompt
name: book-appointment-farewell
text:
  es: Hasta pronto.
---
kind: Prompt
name: book-appointment-time-taken
text:
  es: Lo siento, esa hora está ocupada. Elija otra, o pida hablar con un agente.
