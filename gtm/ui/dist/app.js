document.body.textContent = "The same as this page is in gtmctl status and gtmctl problems.";
