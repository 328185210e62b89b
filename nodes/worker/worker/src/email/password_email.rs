//! Composes invitations and password reset e-mails in each built-in language.

use lettre::{Address, Message, message::SinglePart};
use proto::v1::PasswordEmailTask;
use speech::Language;

use super::voicemail_email::{DEFAULT_LANGUAGE, common_headers};

/// The fixed texts of one e-mail in one language.
struct PasswordEmailTexts {
    subject: &'static str,
    introduction: &'static str,
    footer: &'static str,
}

/// Returns the greeting and the label of the login name.
const fn labels(language: Language) -> (&'static str, &'static str) {
    match language {
        Language::English => ("Hello", "Your username"),
        Language::German => ("Guten Tag", "Ihr Benutzername"),
        Language::French => ("Bonjour", "Votre nom d’utilisateur"),
        Language::Russian => ("Здравствуйте,", "Ваше имя пользователя"),
    }
}

const fn invitation_texts(language: Language) -> PasswordEmailTexts {
    match language {
        Language::English => PasswordEmailTexts {
            subject: "Your invitation to Cordboard",
            introduction: "You have an account in Cordboard, your contact centre. Open this link to choose your password:",
            footer: "The link works once and expires after seven days.",
        },
        Language::German => PasswordEmailTexts {
            subject: "Ihre Einladung zu Cordboard",
            introduction: "Sie haben ein Konto in Cordboard, Ihrem Contact Center. Öffnen Sie diesen Link, um Ihr Passwort zu wählen:",
            footer: "Der Link funktioniert einmal und läuft nach sieben Tagen ab.",
        },
        Language::French => PasswordEmailTexts {
            subject: "Votre invitation à Cordboard",
            introduction: "Vous avez un compte dans Cordboard, votre centre de contact. Ouvrez ce lien pour choisir votre mot de passe :",
            footer: "Le lien est à usage unique et expire après sept jours.",
        },
        Language::Russian => PasswordEmailTexts {
            subject: "Приглашение в Cordboard",
            introduction: "Для вас создана учётная запись в контакт-центре Cordboard. Откройте ссылку, чтобы задать пароль:",
            footer: "Ссылка одноразовая и действует семь дней.",
        },
    }
}

const fn reset_texts(language: Language) -> PasswordEmailTexts {
    match language {
        Language::English => PasswordEmailTexts {
            subject: "Reset your Cordboard password",
            introduction: "A password reset was requested for your account. Open this link to choose a new password:",
            footer: "The link works once and expires after one hour. If you did not request it, ignore this e-mail. Your password has not changed.",
        },
        Language::German => PasswordEmailTexts {
            subject: "Cordboard-Passwort zurücksetzen",
            introduction: "Für Ihr Konto wurde ein neues Passwort angefordert. Öffnen Sie diesen Link, um es zu wählen:",
            footer: "Der Link funktioniert einmal und läuft nach einer Stunde ab. Wenn Sie ihn nicht angefordert haben, ignorieren Sie diese E-Mail. Ihr Passwort wurde nicht geändert.",
        },
        Language::French => PasswordEmailTexts {
            subject: "Réinitialisez votre mot de passe Cordboard",
            introduction: "Une réinitialisation du mot de passe a été demandée pour votre compte. Ouvrez ce lien pour en choisir un nouveau :",
            footer: "Le lien est à usage unique et expire après une heure. Si vous ne l’avez pas demandé, ignorez cet e-mail. Votre mot de passe n’a pas changé.",
        },
        Language::Russian => PasswordEmailTexts {
            subject: "Сброс пароля Cordboard",
            introduction: "Для вашей учётной записи запрошен сброс пароля. Откройте ссылку, чтобы задать новый пароль:",
            footer: "Ссылка одноразовая и действует один час. Если вы её не запрашивали, не обращайте внимания на это письмо. Ваш пароль не изменился.",
        },
    }
}

/// Composes the e-mail as plain text, so that the link shows where it leads.
pub(super) fn compose(from: &Address, task: &PasswordEmailTask) -> Result<Message, String> {
    let (subject, body) = subject_and_body(task);
    let id = format!("<{:016x}.password@{}>", task.id, from.domain());
    let headers = common_headers(from, &task.to, subject.to_owned(), id)?;
    headers.singlepart(SinglePart::plain(body)).map_err(|error| error.to_string())
}

fn subject_and_body(task: &PasswordEmailTask) -> (&'static str, String) {
    let language = Language::from_tag(&task.language).unwrap_or(DEFAULT_LANGUAGE);
    let PasswordEmailTexts { subject, introduction, footer } =
        if task.is_reset { reset_texts(language) } else { invitation_texts(language) };
    let (greeting, login_label) = labels(language);

    let user = task.user.clone().unwrap_or_default();
    let name = if user.title.is_empty() { &user.login } else { &user.title };
    let name: String = name.chars().filter(|letter| !letter.is_control()).collect();
    let paragraphs = [
        format!("{greeting} {name},"),
        introduction.to_owned(),
        task.link.clone(),
        format!("{login_label}: {}", user.login),
        format!("{footer}\r\n"),
    ];
    (subject, paragraphs.join("\r\n\r\n"))
}

#[cfg(test)]
mod tests {
    use proto::v1::PasswordLinkUser;

    use super::*;

    #[test]
    fn email_has_the_link_and_the_login_name_in_the_tenants_language() {
        let user = PasswordLinkUser { login: "anna@acme".into(), title: "Anna\r\nBerg".into() };
        let task = PasswordEmailTask {
            language: "de".into(),
            user: Some(user),
            link: "https://desk.example/#password=abc".into(),
            is_reset: true,
            ..PasswordEmailTask::default()
        };
        let (subject, body) = subject_and_body(&task);
        assert_eq!(subject, "Cordboard-Passwort zurücksetzen");
        assert!(body.starts_with("Guten Tag AnnaBerg,"), "{body}");
        assert!(body.lines().any(|line| line == task.link), "{body}");
        assert!(body.contains("Ihr Benutzername: anna@acme"), "{body}");
    }
}
