// The texts of the card that shows the accuracy of a queue's wait estimates.
import { defineMessages } from '../i18n.ts';

export const t = defineMessages({
  title: ['Wait estimates today', 'Wartezeitschätzungen heute', 'Оценки ожидания за сегодня', 'Estimaciones de espera de hoy'],
  withinEstimate: ['Answered within the estimate', 'Innerhalb der Schätzung angenommen', 'Принято в пределах оценки', 'Atendidas dentro de la estimación'],
  meanError: ['Mean error', 'Mittlerer Fehler', 'Средняя ошибка', 'Error medio'],
  withinAnnouncement: [
    'Answered within the announced wait',
    'Innerhalb der angesagten Wartezeit angenommen',
    'Принято в пределах объявленного времени',
    'Atendidas dentro de la espera anunciada',
  ],
  abandonedOverdue: [
    'Abandoned after the announced wait',
    'Nach der angesagten Wartezeit aufgelegt',
    'Потеряно после объявленного времени',
    'Abandonadas tras la espera anunciada',
  ],
  share: [
    (part: string, all: string) => `${part} of ${all}`,
    (part: string, all: string) => `${part} von ${all}`,
    (part: string, all: string) => `${part} из ${all}`,
    (part: string, all: string) => `${part} de ${all}`,
  ],
  goal: [
    'The queue adjusts its estimate so that it holds for 9 in 10 answered callers who had to wait.',
    'Die Warteschlange passt ihre Schätzung so an, dass sie für 9 von 10 angenommenen Anrufen mit Wartezeit zutrifft.',
    'Очередь подстраивает оценку так, чтобы она оправдывалась для 9 из 10 звонков, принятых после ожидания.',
    'La cola ajusta su estimación para que se cumpla con 9 de cada 10 llamantes atendidos que tuvieron que esperar.',
  ],
  noCalls: [
    'No call with an estimated wait has been answered today.',
    'Heute wurde noch kein Anruf mit geschätzter Wartezeit angenommen.',
    'Сегодня ещё не принято ни одного звонка с оценкой ожидания.',
    'Hoy no se ha atendido ninguna llamada con espera estimada.',
  ],
});
